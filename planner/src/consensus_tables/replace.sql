-- Replaces the tables of Multigres v0.1.0 by equal ones with ids below 16384. Publications leave such tables out, like those of
-- `information_schema`. Otherwise, a subscriber of `FOR ALL TABLES` would need them, although no dump has them.
declare
  definitions constant jsonb := pg_catalog.jsonb_build_object(
    'current_rule', 'shard_id bytea primary key; coordinator_term int8 not null; leader_subterm int8 not null; leader_id text; '
      'coordinator_id text not null; cohort_members text[] not null; durability_policy_name text not null; '
      'durability_quorum_type text not null; durability_required_count int4 not null; created_at timestamptz not null',
    'heartbeat', 'shard_id bytea primary key; leader_id text not null; ts int8 not null',
    'rule_history', 'coordinator_term int8 not null; leader_subterm int8 not null; event_type text not null; leader_id text; '
      'coordinator_id text not null; wal_position text; accepted_members text[]; reason text not null; '
      'cohort_members text[] not null; durability_policy_name text not null; durability_quorum_type text not null; '
      'durability_required_count int4 not null; operation text; created_at timestamptz not null; '
      'primary key (coordinator_term, leader_subterm)',
    'tablegroup', 'oid bigserial primary key; name text not null unique; type text not null',
    'tablegroup_table', 'oid bigserial primary key; tablegroup_oid int8 not null references multigres.tablegroup; '
      'name text not null; unique (tablegroup_oid, name)',
    'shard', 'oid bigserial primary key; tablegroup_oid int8 not null references multigres.tablegroup; shard_name text not null; '
      'key_range_start bytea; key_range_end bytea; unique (tablegroup_oid, shard_name)');
  existing constant text := (select pg_catalog.string_agg(pg_catalog.to_regclass('multigres.' || it)::pg_catalog.text, ', ')
    from pg_catalog.unnest(:names) it);
  saved jsonb := '{}';
  found_rows jsonb;
  is_equal boolean;
  name text;
  blank oid;
  low oid;
begin
  if pg_catalog.to_regclass('multigres.blank_current_rule') is null then
    return;
  end if;
  foreach name in array :names loop
    blank := pg_catalog.to_regclass('multigres.blank_' || name);
    continue when blank < 16384;
    select pg_catalog.max(id) into strict low from pg_catalog.generate_series(16000, 16383) id where not exists (select
      from pg_catalog.pg_class where oid = id);
    update pg_catalog.pg_class set oid = low where oid = blank;
    update pg_catalog.pg_attribute set attrelid = low where attrelid = blank;
    update pg_catalog.pg_type set typrelid = low where typrelid = blank;
    update pg_catalog.pg_depend set objid = low where (classid, objid) = ('pg_class'::pg_catalog.regclass, blank);
    update pg_catalog.pg_depend set refobjid = low where (refclassid, refobjid) = ('pg_class'::pg_catalog.regclass, blank);
    update pg_catalog.pg_shdepend set objid = low
    where (classid, objid) = ('pg_class'::pg_catalog.regclass, blank) and dbid = (select oid from pg_catalog.pg_database
      where datname = pg_catalog.current_database());
  end loop;
  begin
    if existing is not null then
      -- The poolers wait behind this request.
      set local lock_timeout = '100ms';
      execute pg_catalog.format('lock table %s', existing);
      foreach name in array :names loop
        continue when pg_catalog.to_regclass('multigres.' || name) is null;
        execute pg_catalog.format('select pg_catalog.jsonb_agg(it) from multigres.%I it', name) into found_rows;
        saved := saved || pg_catalog.jsonb_build_object(name, found_rows);
      end loop;
      delete from pg_catalog.pg_depend using pg_catalog.pg_class it
      where (classid, objid, deptype) = (it.tableoid, it.oid, 'e') and relnamespace = 'multigres'::pg_catalog.regnamespace;
      execute pg_catalog.format('drop table %s', existing);
    end if;
    foreach name in array :names loop
      execute pg_catalog.format('alter table multigres.%I rename to %I', 'blank_' || name, name);
      execute pg_catalog.format('alter table multigres.%I add %s', name, pg_catalog.replace(definitions ->> name, '; ',
        ', add '));
      continue when coalesce(saved -> name, 'null') = 'null';
      execute pg_catalog.format('with copied as (insert into multigres.%1$I '
        'select * from pg_catalog.jsonb_populate_recordset(null::multigres.%1$I, $1) '
        'returning *) select pg_catalog.jsonb_agg(copied) = $1 from copied', name) into is_equal using saved -> name;
      if not is_equal then
        raise 'table % has other columns', name;
      elsif definitions ->> name like 'oid bigserial%' then
        execute pg_catalog.format('select pg_catalog.setval(%L, pg_catalog.max(oid)) from multigres.%I',
          pg_catalog.format('multigres.%s_oid_seq', name), name);
      end if;
    end loop;
  exception when others then
    -- They are in use, a view needs them, or they are those of another version. They then stay, and are only hidden. A
    -- lock is tried again.
    if sqlstate not in ('55P03', '40P01') then
      execute pg_catalog.format('comment on schema multigres is %L', 'not replaced while this comment exists: ' || sqlerrm);
    end if;
    execute (select 'drop table ' || pg_catalog.string_agg('multigres.blank_' || it, ', ') from pg_catalog.unnest(:names) it);
  end;
end
