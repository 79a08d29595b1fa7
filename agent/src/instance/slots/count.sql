-- 1 if the primary still has the slot of a standby.
select count(*) from pg_replication_slots where slot_name = :own and invalidation_reason is null
