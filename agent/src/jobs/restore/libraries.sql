-- Loads each library that a function needs, or that sessions preload. PostgreSQL would miss one only at its first use.
do $do$
declare
  library text;
begin
  for library in
    select probin from pg_proc join pg_language on pg_language.oid = prolang where lanname = 'c'
    union
    select btrim(item, ' "') from (
      (select setting from pg_file_settings where lower(name) = 'session_preload_libraries' order by seqno desc limit 1)
      union
      select substring(setting, '^session_preload_libraries=(.*)') from pg_db_role_setting, unnest(setconfig) setting
    ) lists, unnest(string_to_array(setting, ',')) item where btrim(item, ' "') <> ''
    order by 1
  loop
    begin
      execute format('load %L', library);
    exception when others then
      raise 'database "%" needs library %, which does not load: %', current_database(), library, sqlerrm;
    end;
  end loop;
end
$do$
