-- Prints `reached` once the copy has everything that the source has committed by now. It fails after the time `bound`.
set statement_timeout = :'bound';
-- The commit of this message also flushes all asynchronous commits before it.
select pg_catalog.pg_logical_emit_message(true, 'multigres', '') as position \gset
select pg_catalog.set_config('multigres.position', :'position', false), pg_catalog.set_config('multigres.slot', :'slot', false);
do $$
begin
  while not exists (select from pg_catalog.pg_replication_slots where slot_name = pg_catalog.current_setting('multigres.slot')
    and confirmed_flush_lsn >= pg_catalog.current_setting('multigres.position')::pg_catalog.pg_lsn)
  loop
    perform pg_catalog.pg_sleep(0.05);
  end loop;
end
$$;
select 'reached';
