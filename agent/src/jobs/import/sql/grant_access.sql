-- Opens the routines in `found` only to their callers, and the large objects to the groups of applications.
select pg_catalog.format('revoke execute on routine %s from public', name), pg_catalog.array_to_string(array(
  select pg_catalog.format('grant execute on routine %s to %I', name, caller)
  from pg_catalog.unnest(callers) caller where caller = any (pg_catalog.string_to_array(:'roles', ','))), '; ')
from (:objects) it join pg_catalog.json_to_recordset(:'found') as (name text, callers text[]) using (name)
where kind = 'routine' \gexec
select pg_catalog.format('grant select on large object %1$s to multigres_read_only; '
  'grant update on large object %1$s to multigres_read_write',
  pg_catalog.string_agg(oid::pg_catalog.text, ', '))
from pg_catalog.pg_largeobject_metadata group by oid::pg_catalog.int8 / 500 \gexec
