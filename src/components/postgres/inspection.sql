-- The state of an instance that a superuser or an owner can change.
select pg_catalog.json_build_object(
  'stored', (select coalesce(pg_catalog.json_object_agg(pg_catalog.lower(name), setting order by seqno), '{}')
    from pg_catalog.pg_file_settings where sourcefile like '%/postgresql.auto.conf' and name is not null),
  'read_at_start', array(select pg_catalog.lower(name) from pg_catalog.pg_settings where context = 'postmaster'),
  'kept_standbys', coalesce(pg_catalog.pg_read_file('../synchronous.conf', 0, 8192, true), ''),
  'includes_kept', pg_catalog.strpos(pg_catalog.pg_read_file('postgresql.conf'), '/synchronous.conf') > 0,
  'is_archiving', pg_catalog.current_setting('archive_mode') <> 'off',
  'is_primary', not pg_catalog.pg_is_in_recovery(),
  'is_paused', case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_is_wal_replay_paused() else false end,
  'is_open', (select datallowconn from pg_catalog.pg_database where datname = pg_catalog.current_database()),
  -- The agent keeps clients out with these files.
  'awaits_standby', pg_catalog.pg_read_file('../pg_hba.conf', 0, 8, true) is not distinct from '# start ',
  'is_taken_over', (pg_catalog.pg_stat_file('../taken-over', true)).size is not null,
  'has_other_order', (pg_catalog.pg_stat_file('../other-order', true)).size is not null,
  'rebuilding', pg_catalog.pg_read_file('../rebuilding', 0, 8192, true),
  'last_end', pg_catalog.pg_read_file('/run/settings/last-end', 0, 8192, true),
  'configuration', case when pg_catalog.current_setting('config_file') like '%/main.conf'
    then pg_catalog.current_setting('multigres_operator.configuration', true) end,
  -- Only the start of a statement is known, so a long one counts too once it commits.
  'commits_wait', exists (select from pg_catalog.pg_stat_get_activity(null) where query_start < pg_catalog.now() - interval '3 s'
    and backend_type = 'client backend' and pg_catalog.lower(wait_event) in ('syncrep', 'walwrite', 'walsync')),
  'read_only_databases', array(select datname from pg_catalog.pg_db_role_setting
    join pg_catalog.pg_database on pg_database.oid = setdatabase where setrole = 0 and exists (select
      from pg_catalog.unnest(setconfig) setting where setting ~* '^default_transaction_read_only=(on|t|y|1)') order by 1 limit 10),
  'health', pg_catalog.json_build_object(
    'position', coalesce(case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_last_wal_replay_lsn()
      else pg_catalog.pg_current_wal_lsn() end - '0/0', 0),
    'has_commits_until', extract(epoch from case when pg_catalog.pg_is_in_recovery()
      then pg_catalog.pg_last_xact_replay_timestamp() else pg_catalog.now() end)::pg_catalog.int8,
    'connections', (select pg_catalog.count(*) from pg_catalog.pg_stat_get_activity(null) where backend_type = 'client backend'),
    -- Older versions lack `reserved_connections`.
    'connection_limit', pg_catalog.current_setting('max_connections')::pg_catalog.int4
      - pg_catalog.current_setting('superuser_reserved_connections')::pg_catalog.int4
      - coalesce(pg_catalog.current_setting('reserved_connections', true)::pg_catalog.int4, 0),
    'oldest_transaction', (select pg_catalog.json_build_array(
        greatest(extract(epoch from pg_catalog.now() - xact_start)::pg_catalog.int8, 0),
        pg_catalog.format('%s of role %s in database %I', what, role::pg_catalog.regrole, datname))
      from (select xact_start, 'process ' || pid, usesysid, datid from pg_catalog.pg_stat_get_activity(null)
          where backend_type = 'client backend' and xact_start is not null
        union all select prepared, pg_catalog.format('the prepared transaction %L', gid), ownerid, dbid
          from pg_catalog.pg_prepared_xact() as it (xid, gid, prepared, ownerid, dbid)) open (xact_start, what, role, datid)
      join pg_catalog.pg_database on pg_database.oid = datid order by xact_start limit 1),
    'ages', (select coalesce(pg_catalog.json_object_agg(datname, pg_catalog.json_build_array(ids, multixacts)), '{}')
      from (select datname, pg_catalog.age(datfrozenxid), pg_catalog.mxid_age(datminmxid) from pg_catalog.pg_database
        where not pg_catalog.pg_is_in_recovery() and datconnlimit <> -2
        order by greatest(pg_catalog.age(datfrozenxid), pg_catalog.mxid_age(datminmxid)) desc, 1 limit 100) it (datname, ids, multixacts))),
  'logical_slots', array(select slot_name from pg_catalog.pg_replication_slots
    where slot_type = 'logical' and not temporary order by 1 limit 100),
  -- Older versions lack these columns.
  'failover_slots', array(select slot_name from pg_catalog.pg_replication_slots slot where not temporary
    and pg_catalog.to_jsonb(slot) @> '{"failover": true, "invalidation_reason": null}'
    and (pg_catalog.to_jsonb(slot) @> '{"synced": true}' or not pg_catalog.pg_is_in_recovery()) order by 1 limit 100),
  -- The agent writes the file `of-primary`. Slots of `slotFailover` are left out, because it drops them.
  'left_slots', array(select slot_name from pg_catalog.pg_replication_slots slot where pg_catalog.pg_is_in_recovery() and not active
    and not (pg_catalog.current_setting('synchronized_standby_slots', true) is not distinct from 'multigres_pause'
      and (slot_name ~ '^multigres_' or pg_catalog.to_jsonb(slot) @> '{"failover": true}'))
    and (pg_catalog.pg_stat_file('pg_replslot/' || slot_name || '/of-primary', true)).size is not null),
  -- These subscriptions confirm rows to their publishers before a standby has them.
  'asynchronous_subscriptions', array(select pg_catalog.format('%I in database %I', subname, datname)
    from pg_catalog.pg_subscription join pg_catalog.pg_database on pg_database.oid = subdbid
    where pg_catalog.lower(subsynccommit) in ('off', 'false', 'no', '0', 'local') order by 1 limit 20),
  'has_tables', (select pg_catalog.count(*) = 3 from pg_catalog.pg_class
    join pg_catalog.pg_authid on pg_authid.oid = relowner and rolsuper
    where relnamespace = pg_catalog.to_regnamespace('multigres') and relname in ('current_rule', 'heartbeat', 'rule_history')))
