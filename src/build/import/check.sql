-- Prints a sentence with a remedy for each problem of the source. `target` has the facts about the target as JSON.
with target as (
  select * from pg_catalog.jsonb_to_record(:'target') as facts (version int, extensions text[], roles text[], locale jsonb)
),
relations as (:relations),
tables as (select * from relations where relkind = 'r' and :is_logical),
me as (select * from pg_catalog.pg_roles where rolname = current_user),
here as (select * from pg_catalog.pg_database where datname = pg_catalog.current_database()),
named (problem, remedy, name) as (
  select 'The user cannot read', 'grant it pg_read_all_data', name from relations
  where relkind in ('r', 'p', 'S') and not (pg_catalog.has_table_privilege(oid, 'select')
      and pg_catalog.has_schema_privilege(relnamespace, 'usage'))
  union all
  select 'Row security hides rows of', 'give the user BYPASSRLS', name from relations
  where relkind in ('r', 'p') and pg_catalog.row_security_active(oid)
  union all
  select 'The image lacks the extensions', 'use an image that has them, or drop them', extname::pg_catalog.text
  from pg_catalog.pg_extension, target where extname <> all (extensions)
  union all
  select 'Policies name the roles', 'add them to roles', rolname::pg_catalog.text from pg_catalog.pg_roles, target
  where rolname <> all (roles || pg_catalog.string_to_array(:'roles', ','))
    and exists (select from pg_catalog.pg_policy where pg_roles.oid = any (polroles))
  union all
  select 'Only a superuser can create', 'drop them, and create them again after the import', name
  from (
    select 'event trigger ' || evtname from pg_catalog.pg_event_trigger it where :is_own
    union all select 'server ' || srvname from pg_catalog.pg_foreign_server it where :is_own
    union all select 'operator class ' || opcname from pg_catalog.pg_opclass it where it.oid >= 16384 and :is_own
    union all select 'function ' || it.oid::pg_catalog.regproc from pg_catalog.pg_proc it
        join pg_catalog.pg_language on pg_language.oid = prolang
      where it.oid >= 16384 and not lanpltrusted and prokind <> 'a' and :is_own
  ) as objects (name)
  union all
  select 'The user does not own', 'use their owner or a superuser', name from relations
  where relkind in ('r', 'p') and :is_logical and not pg_catalog.pg_has_role(relowner, 'usage')
  union all
  select 'Updates could not be replicated for', 'add a primary key, or set REPLICA IDENTITY FULL', name from tables
  where relreplident <> 'f' and not exists (
    select from pg_catalog.pg_index where indrelid = tables.oid and indisvalid and indimmediate
      and (relreplident = 'd' and indisprimary or relreplident = 'i' and indisreplident))
  union all
  select 'No WAL is written for', 'run ALTER TABLE with SET LOGGED', name from tables where relpersistence = 'u'
),
problems (text) as (
  select pg_catalog.format('%s %s%s; %s', problem,
    pg_catalog.array_to_string((pg_catalog.array_agg(name order by name))[1:5], ', '),
    ' and ' || nullif(greatest(pg_catalog.count(*) - 5, 0), 0) || ' more', remedy)
  from named group by problem, remedy
  union all
  select pg_catalog.format('The source is PostgreSQL %s, and the image is older; use a newer image', major)
  from target, cast(pg_catalog.current_setting('server_version_num')::pg_catalog.int4 / 10000 as int) as major
  where major > version / 10000
  union all
  select 'The source has another encoding or locale; set importFrom.convert, or create the database again with initdb: '
    || own::pg_catalog.text
  from target, (:locale) as found (own)
  where not :converts and pg_catalog.lower(pg_catalog.replace(own::pg_catalog.text, '-', ''))
    <> pg_catalog.lower(pg_catalog.replace(locale::pg_catalog.text, '-', ''))
  union all
  select pg_catalog.format('The source has %s, and a data volume only %s; request a fifth more than the source has',
    pg_catalog.pg_size_pretty(size), pg_catalog.pg_size_pretty(:volume::pg_catalog.int8))
  from pg_catalog.pg_database_size(pg_catalog.current_database()) as size where size * 1.2 > :volume
  union all
  select text from me, here, lateral (values
    (pg_catalog.current_setting('wal_level') <> 'logical', 'wal_level is not logical; set it, and restart the source'),
    (pg_catalog.pg_is_in_recovery(), 'The source is a standby; name its primary'),
    (exists (select from pg_catalog.pg_largeobject_metadata),
        'Large objects are not replicated; use the method Dump, or store them as bytea'),
    (pg_catalog.current_setting('max_replication_slots')::pg_catalog.int4
        - (select pg_catalog.count(*) from pg_catalog.pg_replication_slots) < 2,
      'Fewer than two replication slots are free; raise max_replication_slots'),
    (pg_catalog.current_setting('max_wal_senders')::pg_catalog.int4
        - (select pg_catalog.count(*) from pg_catalog.pg_stat_replication) < 2,
      'Fewer than two WAL senders are free; raise max_wal_senders'),
    (not (:may_fence), 'The user could not fence the source; make it the owner of the database, and grant it pg_signal_backend')
  ) as rules (applies, text) where applies and :is_logical
)
select text || '.' from problems order by text;
