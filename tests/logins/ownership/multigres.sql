-- Stands for the schema that a pooler of Multigres v0.1.0 creates, after the first election.
create schema multigres;
create table multigres.heartbeat (shard_id bytea primary key, leader_id text not null, ts bigint not null);
create table multigres.current_rule (shard_id bytea primary key, coordinator_term bigint, leader_subterm bigint, leader_id text,
  coordinator_id text, cohort_members text[], durability_policy_name text, durability_quorum_type text,
  durability_required_count int, created_at timestamptz);
create table multigres.rule_history (coordinator_term bigint, leader_subterm bigint);
create table multigres.tablegroup (oid bigserial primary key, name text unique, type text);
create table multigres.tablegroup_table (oid bigserial primary key, tablegroup_oid bigint references multigres.tablegroup, name text);
create table multigres.shard (oid bigserial primary key, tablegroup_oid bigint references multigres.tablegroup, shard_name text,
  key_range_start bytea, key_range_end bytea);
insert into multigres.heartbeat values ('0', 'a_0', 1);
insert into multigres.current_rule values ('0', 3, 1, 'a_0', 'a_o', '{a_0,a_1}', 'AT_LEAST_2', 'QUORUM_TYPE_AT_LEAST_N', 2, now());
insert into multigres.tablegroup (name, type) values ('default', 'unsharded');
insert into multigres.shard (tablegroup_oid, shard_name) values (1, '0-inf');
