-- Ends the sessions of clients and the workers of subscriptions, and returns their number.
select count(pg_terminate_backend(pid)) from pg_stat_activity
where backend_type = 'client backend' and usename <> current_user or backend_type like 'logical replication%worker'
