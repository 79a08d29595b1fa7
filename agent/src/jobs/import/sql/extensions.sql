-- The extensions that are copied.
select it.oid, extname, extversion, nspname from pg_catalog.pg_extension it
  join pg_catalog.pg_namespace on pg_namespace.oid = extnamespace
where (:'request'::pg_catalog.jsonb #> '{exclude,extensions}' ? extname
  or :'request'::pg_catalog.jsonb #> '{exclude,schemas}' ? nspname) is not true
