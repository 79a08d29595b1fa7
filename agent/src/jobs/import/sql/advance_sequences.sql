-- Moves each sequence past the values in the columns that it fills.
select (:set_path),
  pg_catalog.format('select pg_catalog.setval(%s, used) from (select pg_catalog.%I(%I)::pg_catalog.int8 from %s) it (used), %s '
    'where used %s last_value and used between %s and %s', seqrelid, case when seqincrement > 0 then 'max' else 'min' end,
  attname, name, seqrelid::pg_catalog.regclass, case when seqincrement > 0 then '>=' else '<=' end,
    pg_catalog.quote_literal(seqmin), pg_catalog.quote_literal(seqmax))
from (
  select objid, refobjid, refobjsubid from pg_catalog.pg_depend where classid = 'pg_class'::pg_catalog.regclass
    and refclassid = classid
  union select refobjid, adrelid, adnum from pg_catalog.pg_depend
    join pg_catalog.pg_attrdef on (classid, objid) = (pg_attrdef.tableoid, pg_attrdef.oid)
) uses (seqrelid, attrelid, attnum)
  join pg_catalog.pg_sequence using (seqrelid) join pg_catalog.pg_attribute using (attrelid, attnum)
    join (:relations) it on it.oid = attrelid
where relkind in ('r', 'p') and atttypid = any ('{int2,int4,int8,numeric}'::pg_catalog.regtype[]) \gexec
