-- Prints a sentence with a remedy for each problem of the source. `target` has the facts about the target as JSON.
with target as (
  select * from pg_catalog.jsonb_to_record(:'target') as facts (version int, extensions text[], roles text[], locale jsonb)
),
relations as (:relations),
unpublishable as (select * from (:unpublishable) it where :is_logical),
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
  select 'The image lacks the extensions', 'use an image that has them, or add them to importFrom.exclude.extensions',
    extname::pg_catalog.text
  from (:extensions) it, target where extname <> all (extensions)
  union all
  select 'Policies name the roles', 'add them to roles', rolname::pg_catalog.text from pg_catalog.pg_roles, target
  where rolname <> all (roles || pg_catalog.string_to_array(:'roles', ','))
    and rolname not in ('multigres_owner', 'multigres_read_write', 'multigres_read_only') and not :keeps_rights
    and exists (select from pg_catalog.pg_policy join relations on relations.oid = polrelid where pg_roles.oid = any (polroles))
  union all
  select 'Only a superuser can create the event triggers', 'add them to importFrom.exclude.eventTriggers',
    evtname::pg_catalog.text
  from pg_catalog.pg_event_trigger it
  where :is_own and (:'request'::pg_catalog.jsonb #> '{exclude,eventTriggers}' ? evtname) is not true
  union all
  select 'Only a superuser can create', 'drop them or exclude their schema, and create them again after the import', name
  from (
    select 'server ' || srvname from pg_catalog.pg_foreign_server it where :is_own
    union all select 'operator class ' || opcname from pg_catalog.pg_opclass it
      where opcnamespace in (select oid from (:schemas) place) and :is_own
    union all select 'function ' || it.oid::pg_catalog.regproc from pg_catalog.pg_proc it
        join pg_catalog.pg_language on pg_language.oid = prolang
      where pronamespace in (select oid from (:schemas) place) and not lanpltrusted and prokind <> 'a' and :is_own
  ) as objects (name)
  union all
  select 'The user does not own', 'use their owner or a superuser', name from relations
  where relkind in ('r', 'p') and is_own and :is_logical and not pg_catalog.pg_has_role(relowner, 'usage')
  union all
  select pg_catalog.format('At most %s are copied at the cutover, and changes cannot be replicated for',
    pg_catalog.pg_size_pretty(:most_bytes::pg_catalog.int8)),
    'make them logged tables with a plain primary key as replica identity, shrink or exclude them, or use the method Dump',
      pg_catalog.format('%s (%s)', name, reason)
  from unpublishable
  where pg_catalog.pg_relation_size(oid) > 0 and (select pg_catalog.sum(pg_catalog.pg_table_size(oid))
    from unpublishable) > :most_bytes
  union all
  -- Earlier subscribers ignore the options of their connection. A slow copy takes 5,000 bytes in a millisecond.
  select 'A timeout would cancel the copy of', 'run ALTER ROLE with SET statement_timeout = 0 for the user', name
  from relations, target
  where :is_logical and relkind = 'r' and pg_catalog.pg_table_size(oid) / 5000 > nullif(:timeout, 0)
    and version % 100 < ('{18,14,10,6}'::pg_catalog.int4[])[version / 10000 - 14]
  union all
  select distinct 'With another owner, row security would show other rows in the views',
    'give them and their tables one owner without BYPASSRLS, or set security_invoker', it.name
  from relations it join pg_catalog.pg_roles owner on owner.oid = it.relowner join pg_catalog.pg_rewrite on ev_class = it.oid
    join pg_catalog.pg_depend on (classid, objid, refclassid) = (pg_rewrite.tableoid, pg_rewrite.oid,
      'pg_class'::pg_catalog.regclass)
    join pg_catalog.pg_class used on used.oid = refobjid
  where it.is_own and it.relkind in ('v', 'm') and used.relrowsecurity and not :keeps_rights
    and not exists (select from pg_catalog.pg_options_to_table(it.reloptions)
      where case when option_name = 'security_invoker' then option_value::pg_catalog.bool end)
    and used.relforcerowsecurity = (rolsuper or rolbypassrls
      or not used.relforcerowsecurity and pg_catalog.pg_has_role(owner.oid, used.relowner, 'usage'))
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
