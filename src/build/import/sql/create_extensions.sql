-- Creates the extensions in `found`.
select pg_catalog.format('create extension if not exists %I%s cascade', extname,
  (select ' schema ' || pg_catalog.quote_ident(nspname) from pg_catalog.pg_namespace where nspname = it.nspname))
from pg_catalog.json_to_recordset(:'found') as it (extname text, nspname text) \gexec
