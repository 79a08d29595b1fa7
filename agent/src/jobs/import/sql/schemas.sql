-- The schemas that are copied.
select oid, nspname from pg_catalog.pg_namespace
where nspname !~ '^(pg_|multigres_import_|(information_schema|multigres|multigres_shard)$)'
  and (:'request'::pg_catalog.jsonb #> '{exclude,schemas}' ? nspname) is not true
