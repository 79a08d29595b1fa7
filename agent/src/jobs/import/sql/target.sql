-- Prints the facts about the target that the check of the source needs.
select pg_catalog.jsonb_build_object(
  'version', pg_catalog.current_setting('server_version_num')::pg_catalog.int4, 'locale', (:locale),
  'extensions', array(select name from pg_catalog.pg_available_extensions),
  'roles', array(select rolname from pg_catalog.pg_roles))
