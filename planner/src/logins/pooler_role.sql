-- Creates the superuser of the poolers. Writes nothing if it exists. Its settings override those of each database.
declare
  wanted record;
begin
  if exists (select from pg_catalog.pg_authid where rolname = 'multigres_pooler' and rolsuper) then
    return;
  end if;
  if pg_catalog.to_regrole('multigres_pooler') is not null then
    -- Its members would become superusers.
    execute pg_catalog.format(
      'alter role multigres_pooler rename to %I',
      'multigres_pooler_' || pg_catalog.left(pg_catalog.gen_random_uuid()::pg_catalog.text, 8));
  end if;
  create role multigres_pooler superuser replication login;
  for wanted in select key as name, value from pg_catalog.json_each_text(:settings) loop
    -- Older versions of PostgreSQL lack some settings.
    continue when pg_catalog.current_setting(wanted.name, true) is null;
    continue when wanted.name in ('search_path', 'local_preload_libraries');
    execute pg_catalog.format('alter role multigres_pooler set %I = %L', wanted.name, wanted.value);
  end loop;
  -- A literal would become an element of the list.
  perform pg_catalog.set_config('local_preload_libraries', '', true);
  alter role multigres_pooler set local_preload_libraries from current;
  -- Only superusers can create anything in these schemas. The first one has the corrected functions.
  alter role multigres_pooler set search_path = multigres, pg_catalog, pg_temp;
end
