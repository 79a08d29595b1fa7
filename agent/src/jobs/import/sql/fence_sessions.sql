-- Ends the sessions of clients. The poolers of Multigres keep their idle ones, or it could take the primary for dead.
select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) from pg_catalog.pg_stat_activity
  join pg_catalog.pg_roles on pg_roles.oid = usesysid
where datname = pg_catalog.current_database() and pid <> pg_catalog.pg_backend_pid()
  and not exists (select from pg_catalog.pg_replication_slots where active_pid = pid)
  and (not rolsuper or pg_catalog.current_setting('is_superuser')::pg_catalog.bool
    and (pg_catalog.to_regnamespace('multigres') is null or xact_start is not null))
