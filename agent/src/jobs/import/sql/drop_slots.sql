-- Drops the slot of the subscription, those of its table copies, and the publication.
select pg_catalog.set_config('multigres.slots',
  '^(' || :'slot' || '|pg_\d+_sync_\d+_' || pg_catalog.substring(:'slot', '\d+') || ')$', false);
set statement_timeout = '5s';
do $$
begin
  while exists (select from pg_catalog.pg_replication_slots where slot_name ~ pg_catalog.current_setting('multigres.slots')
    and active) loop
    perform pg_catalog.pg_terminate_backend(active_pid) from pg_catalog.pg_replication_slots
      where slot_name ~ pg_catalog.current_setting('multigres.slots');
    perform pg_catalog.pg_sleep(0.1);
  end loop;
  perform pg_catalog.pg_drop_replication_slot(slot_name) from pg_catalog.pg_replication_slots
    where slot_name ~ pg_catalog.current_setting('multigres.slots');
end
$$;
select pg_catalog.format('drop publication if exists %I', :'slot') where not pg_catalog.pg_is_in_recovery() \gexec
