-- Returns `standby`, `acknowledged`, or the timeline of a primary whose commits no standby acknowledges.
select case when pg_catalog.pg_is_in_recovery() then 'standby'
  when exists (select from pg_catalog.pg_stat_replication where sync_priority operator(pg_catalog.>) 0
    and pg_catalog.age(pg_catalog.now(), reply_time) operator(pg_catalog.<) '15 s') then 'acknowledged'
  else pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8) end
