-- Ends direct sessions of superusers until half of the reserved connections are free: idle ones first, and the newest first.
select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) from (
  select pid from pg_catalog.pg_stat_activity join pg_catalog.pg_authid on pg_authid.oid = usesysid
  where backend_type = 'client backend' and client_addr is not null and rolsuper
    -- An aborted rewind leaves unusable data.
    and query !~ 'pg_read_binary_file|pg_ls_dir'
    -- A session that is ended while it waits for a standby shows a commit that a failover can lose. One that writes may get there.
    and wait_event is distinct from 'SyncRep' and (state = 'active' and backend_xid is not null) is not true
  order by state <> 'idle', backend_start desc
  limit greatest(0, (select pg_catalog.count(*) from pg_catalog.pg_stat_activity where backend_type = 'client backend')
    - pg_catalog.current_setting('max_connections')::pg_catalog.int4
    + pg_catalog.current_setting('superuser_reserved_connections')::pg_catalog.int4 / 2)
) as surplus
