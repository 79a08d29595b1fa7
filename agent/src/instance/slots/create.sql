-- True once the primary has the slot of a standby, whose turn it is to use it. The sender of a former pod may still hold it.
select case when exists (select from pg_replication_slots where slot_name = :own and invalidation_reason is null)
  then true else pg_create_physical_replication_slot(:own) is not null end
where not pg_is_in_recovery() and current_setting('synchronized_standby_slots') <> ''
  and not exists (select from pg_replication_slots
    where :ours and slot_name <> :own and not active and inactive_since > now() - interval '3 s')
  and not exists (select from pg_replication_slots join pg_stat_replication held on held.pid = active_pid
    join pg_stat_replication newer using (application_name) where slot_name = :own and newer.pid <> held.pid)
