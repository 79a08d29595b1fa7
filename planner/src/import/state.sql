-- The state of an import as one JSON value.
select pg_catalog.json_build_object(
  'record', pg_catalog.shobj_description(pg_catalog.to_regrole('multigres_import'), 'pg_authid')::pg_catalog.json,
  'hasTables', exists (
    select from pg_catalog.pg_tables
    where schemaname operator(pg_catalog.!~) '^(pg_|(information_schema|multigres)$)'
  ),
  'bytes', pg_catalog.pg_database_size(pg_catalog.current_database()),
  'copiedTables', (select pg_catalog.count(*) from pg_catalog.pg_subscription_rel where srsublsn is not null)
)
