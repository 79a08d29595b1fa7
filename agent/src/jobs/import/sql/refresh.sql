-- Fills the materialized views in `found`, each after those that it reads. Row security applies as it will after the import.
select pg_catalog.set_config('TimeZone', name, false) from pg_catalog.pg_timezone_names
where :'found' <> '[]' and name = :'profile'::pg_catalog.jsonb ->> 'timeZone';
select '' as bind, pg_catalog.to_regclass('multigres_import_notes.pending') is not null as has_notes \gset
\if :has_notes
select coalesce(pg_catalog.string_agg(statement || ';', ''), '') as bind from multigres_import_notes.pending
where statement ~ '^alter role .* nobypassrls$' \gset
\endif
with recursive reads (view, relation) as (
  select oid, oid from (:relations) it where relkind = 'm' and name in (select pg_catalog.json_array_elements_text(:'found'))
  union select view, refobjid from reads join pg_catalog.pg_rewrite on ev_class = relation
    join pg_catalog.pg_depend on (classid, objid, refclassid) = ('pg_rewrite'::pg_catalog.regclass, pg_rewrite.oid,
      'pg_class'::pg_catalog.regclass)
)
select pg_catalog.format('%s refresh materialized view %s; %s', :'bind', view::pg_catalog.regclass,
  pg_catalog.replace(:'bind', ' nobypassrls;', ' bypassrls;'))
from reads group by view order by pg_catalog.count(*), view \gexec
