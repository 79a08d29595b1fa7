-- The routines that not everybody may call, with their callers, as JSON.
select pg_catalog.json_agg(pg_catalog.json_build_object('name', name, 'callers', array(
  select rolname from pg_catalog.pg_roles where pg_catalog.has_function_privilege(pg_roles.oid, it.oid, 'execute')
    and not rolsuper)))
from (:objects) it where kind = 'routine' and is_own and not pg_catalog.has_function_privilege('public', oid, 'execute')
