-- Facts about the source that statements at both ends need. Rights are kept if it is a database of this operator.
with settings as (select * from (:settings) it where role = '' and is_local)
select pg_catalog.jsonb_build_object(
  'version', pg_catalog.current_setting('server_version_num')::pg_catalog.int4,
  'encoding', pg_catalog.getdatabaseencoding(),
  'timeZone', coalesce((select value from settings where name = 'TimeZone'), pg_catalog.current_setting('TimeZone')),
  'path', array(
    select nspname from (:schemas) it, pg_catalog.array_position(
      pg_catalog.string_to_array(coalesce((select value from settings where name = 'search_path'), 'public'), ', '),
      pg_catalog.quote_ident(nspname) collate "C") rank
    where rank is not null order by rank),
  'keepsRights', keeps,
  'roles', array(select rolname from pg_catalog.pg_roles
    where keeps and rolname !~ '^(pg_|multigres_import$|multigres_pooler$)'))
from pg_catalog.pg_database, cast(pg_catalog.pg_get_userbyid(datdba) = 'multigres_owner' or :'hosts' <> ''
  and :'roles' = '' as bool) keeps
where datname = pg_catalog.current_database();
