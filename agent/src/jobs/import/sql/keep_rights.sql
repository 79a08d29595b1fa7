-- Gives the copy the owners, privileges and settings in `found`. The sequence of a column follows its table.
select pg_catalog.format('alter %s %s owner to %I', kind, name, role) from (
    select kind, name, owner from (:objects) it
    union all select 'large object', oid::pg_catalog.text, lomowner from pg_catalog.pg_largeobject_metadata) it
  join pg_catalog.json_to_recordset(:'found'::pg_catalog.json -> 'owners') as (kind text, name text, role text) using (kind, name)
where role <> pg_catalog.pg_get_userbyid(owner) order by kind = 'sequence' \gexec

-- An object that the source lacks, such as a new function of an extension, stays as it is.
prepare changes (bool) as
select pg_catalog.format(case when $1 then '%s grant %s %s on %s to %s %s' else '%s revoke %s %s on %s from %s cascade' end,
  prefix, pg_catalog.substring(one ->> 1, '^[A-Z]+$'), field, object, coalesce(pg_catalog.quote_ident(one ->> 0), 'public'),
  case when one -> 2 = 'true' then 'with grant option' end)
from (:rights) it left join pg_catalog.json_to_recordset(:'found'::pg_catalog.json -> 'rights') as (key text,
  wanted jsonb) using (key),
  lateral (select array(select pg_catalog.jsonb_array_elements(wanted))) source (theirs),
  pg_catalog.unnest(case when $1 then theirs else grants end) one
where (wanted is not null or is_own and coalesce(prefix, field) is not null) and one
  <> all (case when $1 then grants else theirs end);
execute changes (false) \gexec
execute changes (true) \gexec

-- A literal would become a single element of a list.
select pg_catalog.format(case when name ~ '^(search_path|temp_tablespaces|\w+_preload_libraries)$'
    then 'select pg_catalog.set_config(%3$L, %4$L, true); alter role %1$s %2$s set %3$I from current'
    else 'alter role %s %s set %I = %L' end,
  coalesce(pg_catalog.quote_ident(nullif(role, '')), 'all'), case when is_local
    then pg_catalog.format('in database %I', pg_catalog.current_database()) end, name, value)
from pg_catalog.json_to_recordset(:'found'::pg_catalog.json -> 'settings') as (role text, is_local bool, name text,
  value text) \gexec
