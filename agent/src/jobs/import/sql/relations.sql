-- The relations that are copied. `is_own` is false for those of extensions.
select it.*, pg_catalog.format('%I.%I', nspname, relname) as name, refobjid is null as is_own
from pg_catalog.pg_class it join (:schemas) place on place.oid = relnamespace
  left join pg_catalog.pg_depend on (classid, objid, deptype) = ('pg_class'::pg_catalog.regclass, it.oid, 'e')
where relkind not in ('i', 'I') and (refobjid is null or refobjid in (select oid from (:extensions) extension))
