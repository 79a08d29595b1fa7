-- True if a standby without a primary has replayed all of its WAL. Ends the sessions for which the replay may be waiting.
select case
  -- It asks for a stream only at the end of its own WAL.
  when pg_catalog.pg_last_wal_replay_lsn() >= pg_catalog.pg_last_wal_receive_lsn() then true
  -- It has found no more. If a stream has ended within a record, only a search after the end of that stream proves this.
  -- A pooler waits 10 s at most.
  when wait_event = 'RecoveryRetrieveRetryInterval' then
    pg_catalog.pg_last_wal_receive_lsn() is null or pg_catalog.now() - pg_catalog.pg_conf_load_time()
      > least(pg_catalog.current_setting('wal_retrieve_retry_interval')::pg_catalog.interval, '5 s')
  when wait_event_type in ('Lock', 'BufferPin') or wait_event like 'RecoveryConflict%' then (
    select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) < 0 from pg_catalog.pg_stat_activity
    where backend_type = 'client backend' and xact_start < pg_catalog.now() - '1 s'::pg_catalog.interval)
  else false
end
from pg_catalog.pg_stat_activity where backend_type = 'startup'
