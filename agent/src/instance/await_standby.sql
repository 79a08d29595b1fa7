-- Returns once a synchronous standby has all WAL that the server had when this began.
do $$
declare
  written pg_lsn := pg_current_wal_flush_lsn();
begin
  while not exists (select from pg_stat_get_wal_senders() where sync_priority > 0 and flush_lsn >= written) loop
    perform pg_sleep(0.02);
  end loop;
end
$$
