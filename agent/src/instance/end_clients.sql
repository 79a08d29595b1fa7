-- Workers of subscriptions stay. After their restart, they would confirm rows that no standby has.
select pg_terminate_backend(pid) from pg_stat_activity where backend_type = 'client backend' and usename <> current_user
