-- Puts settings on the superuser, where they override those of the database. Writes nothing if they are there.
declare
  own record;
  wanted record;
  stored record;
  command pg_catalog.text;
begin
  select pg_database.oid, datname, rolsuper into own
  from pg_catalog.pg_database join pg_catalog.pg_authid on pg_authid.oid = datdba
  where datname = pg_catalog.current_database();
  -- Only a superuser can change the settings of a database that a superuser owns, and its clients may rely on them.
  if own.rolsuper then
    return;
  end if;
  for wanted in select key as name, value from pg_catalog.json_each_text(:settings) loop
    -- Older versions of PostgreSQL lack some settings.
    continue when pg_catalog.current_setting(wanted.name, true) is null;
    select pg_catalog.max(entry) filter (where setdatabase = own.oid) as here,
      pg_catalog.max(entry) filter (where setdatabase = 0) as everywhere into stored
    from pg_catalog.pg_db_role_setting, pg_catalog.unnest(setconfig) as entry
    where setrole = pg_catalog.to_regrole('postgres') and pg_catalog.starts_with(entry, wanted.name || '=');
    command := pg_catalog.format('alter role postgres in database %I', own.datname);
    if stored.everywhere is not null then
      -- The superuser's own choice for all databases overrides that of the database too.
      if stored.here is not null then
        execute pg_catalog.format('%s reset %I', command, wanted.name);
      end if;
    elsif stored.here = wanted.name || '=' || wanted.value then
      null;
    elsif wanted.name in ('search_path', 'local_preload_libraries') then
      -- A literal would become a single element of the list.
      execute pg_catalog.format(
        'select pg_catalog.set_config(%2$L, %3$L, true); %1$s set %2$I from current; '
        'set local search_path = pg_catalog, pg_temp', command, wanted.name, wanted.value);
    else
      execute pg_catalog.format('%s set %I = %L', command, wanted.name, wanted.value);
    end if;
  end loop;
end
