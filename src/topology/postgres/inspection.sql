-- The state of an instance that a superuser or an owner can change.
select pg_catalog.json_build_object(
  'stored', (select coalesce(pg_catalog.json_object_agg(pg_catalog.lower(name), setting order by seqno), '{}')
    from pg_catalog.pg_file_settings where sourcefile like '%/postgresql.auto.conf' and name is not null),
  'kept_standbys', coalesce(pg_catalog.pg_read_file('../synchronous.conf', 0, 8192, true), ''),
  'includes_kept', pg_catalog.strpos(pg_catalog.pg_read_file('postgresql.conf'), '/synchronous.conf') > 0,
  'is_archiving', pg_catalog.current_setting('archive_mode') <> 'off',
  'is_primary', not pg_catalog.pg_is_in_recovery(),
  'is_paused', case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_is_wal_replay_paused() else false end,
  'is_open', (select datallowconn from pg_catalog.pg_database where datname = pg_catalog.current_database()),
  -- `pg_ctl.sh` and `hand_over.sh` keep clients out with these files.
  'awaits_standby', pg_catalog.pg_read_file('../pg_hba.conf', 0, 8, true) is not distinct from '# start ',
  'is_taken_over', (pg_catalog.pg_stat_file('../taken-over', true)).size is not null,
  'configuration', case when pg_catalog.current_setting('config_file') like '%/main.conf'
    then pg_catalog.current_setting('multigres_operator.configuration', true) end,
  'position', coalesce(case when pg_catalog.pg_is_in_recovery() then pg_catalog.pg_last_wal_replay_lsn()
    else pg_catalog.pg_current_wal_lsn() end - '0/0', 0),
  'logical_slots', array(select slot_name from pg_catalog.pg_replication_slots
    where slot_type = 'logical' and not temporary order by 1 limit 100),
  -- Older versions lack these columns.
  'failover_slots', array(select slot_name from pg_catalog.pg_replication_slots slot where not temporary
    and pg_catalog.to_jsonb(slot) @> '{"failover": true, "invalidation_reason": null}'
    and (pg_catalog.to_jsonb(slot) @> '{"synced": true}' or not pg_catalog.pg_is_in_recovery()) order by 1 limit 100),
  -- `pg_ctl.sh` writes the file `of-primary`. Slots of `slotFailover` are left out, because `slots.sh` drops them.
  'left_slots', array(select slot_name from pg_catalog.pg_replication_slots slot where pg_catalog.pg_is_in_recovery() and not active
    and not (pg_catalog.current_setting('synchronized_standby_slots', true) is not distinct from 'multigres_pause'
      and (slot_name ~ '^multigres_' or pg_catalog.to_jsonb(slot) @> '{"failover": true}'))
    and (pg_catalog.pg_stat_file('pg_replslot/' || slot_name || '/of-primary', true)).size is not null),
  -- These subscriptions confirm rows to their publishers before a standby has them.
  'asynchronous_subscriptions', array(select pg_catalog.format('%I in database %I', subname, datname)
    from pg_catalog.pg_subscription join pg_catalog.pg_database on pg_database.oid = subdbid
    where subenabled and pg_catalog.lower(subsynccommit) in ('off', 'false', 'no', '0', 'local') order by 1 limit 20),
  'has_tables', (select pg_catalog.count(*) = 3 from pg_catalog.pg_class
    join pg_catalog.pg_authid on pg_authid.oid = relowner and rolsuper
    where relnamespace = pg_catalog.to_regnamespace('multigres') and relname in ('current_rule', 'heartbeat', 'rule_history')))
