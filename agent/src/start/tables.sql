-- The tables that a pooler of Multigres v0.1.0 expects. The tests compare them with those that it creates itself.
create schema multigres;
create table multigres.heartbeat (shard_id bytea primary key, leader_id text not null, ts int8 not null);
create table multigres.current_rule (
  shard_id bytea primary key, coordinator_term int8 not null, leader_subterm int8 not null, leader_id text,
  coordinator_id text not null, cohort_members text[] not null, durability_policy_name text not null,
  durability_quorum_type text not null, durability_required_count int4 not null, created_at timestamptz not null);
create table multigres.rule_history (
  coordinator_term int8, leader_subterm int8, event_type text not null, leader_id text, coordinator_id text not null,
  wal_position text, accepted_members text[], reason text not null, cohort_members text[] not null,
  durability_policy_name text not null, durability_quorum_type text not null, durability_required_count int4 not null,
  operation text, created_at timestamptz not null, primary key (coordinator_term, leader_subterm));
create table multigres.tablegroup (oid serial8 primary key, name text not null unique, type text not null);
create table multigres.tablegroup_table (
  oid serial8 primary key, tablegroup_oid int8 not null references multigres.tablegroup, name text not null,
  unique (tablegroup_oid, name));
create table multigres.shard (
  oid serial8 primary key, tablegroup_oid int8 not null references multigres.tablegroup, shard_name text not null,
  key_range_start bytea, key_range_end bytea, unique (tablegroup_oid, shard_name));
-- Its poolers accept no other names.
with added as (insert into multigres.tablegroup (name, type) values ('default', 'unsharded') returning oid)
insert into multigres.shard (tablegroup_oid, shard_name) select oid, '0-inf' from added
