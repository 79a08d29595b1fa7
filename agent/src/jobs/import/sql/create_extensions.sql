-- Creates the extensions in `found`.
select pg_catalog.format('create extension if not exists %I%s cascade', extname,
  (select ' schema ' || pg_catalog.quote_ident(nspname) from pg_catalog.pg_namespace where nspname = it.nspname))
from pg_catalog.json_to_recordset(:'found') as it (extname text, nspname text) \gexec
-- Foreign keys may lead to their tables.
select pg_catalog.format('grant references on %s to multigres_owner', name) from (:relations) it
where relkind in ('r', 'p') and not is_own \gexec
