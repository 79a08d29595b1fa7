-- Prints the bytes of WAL that the copy lacks and that its slot keeps, its position, and whether the copy of a table waits.
select greatest(pg_catalog.pg_current_wal_lsn() - confirmed_flush_lsn, 0),
  greatest(pg_catalog.pg_current_wal_lsn() - restart_lsn, 0),
  confirmed_flush_lsn - '0/0', exists (
    select from pg_catalog.pg_replication_slots join pg_catalog.pg_stat_activity on pid = active_pid
    where wait_event_type = 'Lock' and slot_name ~ ('_' || pg_catalog.substring(:'slot', '\d+') || '$'))
from pg_catalog.pg_replication_slots it, pg_publication
where slot_name = :'slot' and pubname = :'slot' and pg_catalog.to_jsonb(it) ->> 'wal_status' is distinct from 'lost'
  -- PostgreSQL never repeats the finished copy of a table whose own slot is lost.
  and not exists (
    select from pg_catalog.pg_replication_slots of_table
    where slot_name ~ ('_' || pg_catalog.substring(:'slot', '\d+') || '$')
      and pg_catalog.to_jsonb(of_table) ->> 'wal_status' = 'lost');
