-- Tidies the slots, and returns the next step with its arguments.
do $$ begin
  perform pg_create_physical_replication_slot(:pause)
  where not exists (select from pg_replication_slots where slot_name = :pause)
    and (select count(*) from pg_replication_slots) < current_setting('max_replication_slots')::int;
  -- Slots from a time as the primary would hold back vacuum, and keep out the copies.
  perform pg_drop_replication_slot(slot_name) from pg_replication_slots where not active and case when pg_is_in_recovery()
    then exists (select from pg_stat_wal_receiver where status = 'streaming') and (:ours or (failover and not synced))
    else :ours and (invalidation_reason is not null or inactive_since < now() - interval '1 min') end;
end $$;
-- A primary chooses a standby only once its own rule is committed, and keeps it unless that lacks the WAL of the last round.
with chosen as (select current_setting('synchronized_standby_slots') as name),
standbys as (select slot_name, flush_lsn from pg_replication_slots join pg_stat_replication on pid = active_pid
  where :ours and sync_state in ('sync', 'quorum') and flush_lsn >= :reached)
select 'lead', coalesce(substring(name from '^\w+\Z'), '-'),
  coalesce((select slot_name from standbys order by slot_name = name desc, flush_lsn desc limit 1), :pause),
  coalesce((select max(flush_lsn) from standbys), :reached)
from chosen, multigres.current_rule where not pg_is_in_recovery() and coordinator_term >= :term
union all
select case when exists (select from pg_stat_wal_receiver where status = 'streaming') then 'follow' else 'check' end,
  current_setting('primary_conninfo'), '', null
where pg_is_in_recovery() and current_setting('primary_conninfo') <> '' and case
  when not exists (select from pg_stat_wal_receiver where status = 'streaming') then current_setting('primary_slot_name') <> ''
  else (current_setting('primary_slot_name') = '' or current_setting('primary_conninfo') !~ ' dbname=')
    and to_regprocedure('multigres.pg_reload_conf()') is not null end
