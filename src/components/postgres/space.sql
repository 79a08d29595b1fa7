-- The WAL that a slot or the archive keeps.
select pg_catalog.json_build_object(
  'unarchived', (select pg_catalog.count(*) * 16777216 from pg_catalog.pg_ls_dir('pg_wal/archive_status') name
    where name like '%.ready' and not pg_catalog.pg_is_in_recovery()),
  'slot', (select pg_catalog.json_build_array(slot_name, case when pg_catalog.pg_is_in_recovery()
      then pg_catalog.pg_last_wal_replay_lsn() else pg_catalog.pg_current_wal_lsn() end - restart_lsn)
    from pg_catalog.pg_replication_slots where restart_lsn is not null order by restart_lsn limit 1))
