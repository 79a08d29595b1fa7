-- Prints the number of tables without their first copy, the number of errors, and what keeps the subscription from working.
select waiting, apply_error_count + sync_error_count, case
    when not exists (select from pg_catalog.pg_stat_subscription where relid is null and pid is not null)
      then 'The subscription does not run'
    when exists (select from pg_catalog.pg_stat_subscription join pg_catalog.pg_stat_activity using (pid)
      where wait_event_type = 'Lock')
      then 'The subscription waits for a lock in the new database'
    when waiting > 0 and not exists (select from pg_catalog.pg_stat_subscription where relid is not null)
      then 'No worker copies the remaining tables'
  end
from pg_catalog.pg_stat_subscription_stats, (select pg_catalog.count(*) from pg_catalog.pg_subscription_rel
  where srsubstate <> 'r') tables (waiting)
where subname = :'slot';
