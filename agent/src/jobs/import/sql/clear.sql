-- Removes what a rehearsal or an earlier attempt has copied. One transaction could not lock all tables.
select pg_catalog.format('drop table if exists %s cascade', name) from (:relations) it
where relkind in ('r', 'p') and is_own and relowner = pg_catalog.to_regrole('multigres_owner') \gexec
select pg_catalog.format('select pg_catalog.lo_unlink(%s)', oid) from pg_catalog.pg_largeobject_metadata \gexec
select pg_catalog.format('drop cast (%s as %s) cascade', castsource::pg_catalog.regtype, casttarget::pg_catalog.regtype)
from pg_catalog.pg_cast it where oid > 'multigres_import'::pg_catalog.regrole and :is_own \gexec
select pg_catalog.format('drop extension if exists %I cascade', extname) from pg_catalog.pg_extension
where oid > 'multigres_import'::pg_catalog.regrole \gexec
select 'alter schema public owner to pg_database_owner' where pg_catalog.to_regnamespace('public') is not null \gexec
select 'drop owned by multigres_owner cascade', pg_catalog.format('grant all on database %I to multigres_owner',
  pg_catalog.current_database()),
  pg_catalog.format('alter database %I reset all', pg_catalog.current_database())
where pg_catalog.to_regrole('multigres_owner') is not null \gexec
select pg_catalog.format('create role %I', name) from pg_catalog.unnest(pg_catalog.string_to_array(:'roles', ',')) name
where not exists (select from pg_catalog.pg_roles where rolname = name) \gexec
