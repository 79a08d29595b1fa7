-- Returns a row if a worker that has not failed since the time `since` applies a transaction. The slot stands still meanwhile.
select true from pg_catalog.pg_stat_subscription join pg_catalog.pg_stat_activity using (pid)
where backend_xid is not null and wait_event_type is distinct from 'Lock' and backend_start < pg_catalog.to_timestamp(:since)
