-- Lets a standby forget its physical slot whenever its pooler changes the primary. See `agent/src/instance/slots.rs`. Poolers call
-- this function without a schema. Writes nothing if it is there.
declare
  body constant pg_catalog.text := $body$begin
    if not pg_catalog.pg_is_in_recovery()
      or pg_catalog.current_setting('synchronized_standby_slots', true) is distinct from 'multigres_pause' then
      return pg_catalog.pg_reload_conf();
    end if;
    begin
      execute pg_catalog.format('copy (select where false) to %L',
        pg_catalog.replace(pg_catalog.current_setting('config_file'), 'main.conf', 'follower.conf'));
    exception when others then
      null;
    end;
    perform pg_catalog.pg_reload_conf();
    -- A promotion would wait for this process, and that for a dead primary.
    perform pg_catalog.pg_terminate_backend(pid) from pg_catalog.pg_stat_activity where backend_type = 'slotsync worker';
    return true;
  end$body$;
begin
  if not exists (select from pg_catalog.pg_proc
    where pronamespace = pg_catalog.to_regnamespace('multigres') and proname = 'pg_reload_conf' and prosrc = body) then
    execute pg_catalog.format('create or replace function multigres.pg_reload_conf() returns boolean language plpgsql as %L', body);
  end if;
end
