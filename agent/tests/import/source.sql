set password_encryption = 'scram-sha-256';
create role mover login replication password 'se:cr\et''1' in role pg_signal_backend;
create role app login;
create database "the shop" owner mover;
\connect "the shop"
create schema tools authorization mover;
create extension hstore schema tools;
set role mover;
create table orders (id bigserial primary key, tags tools.hstore, placed timestamptz default now(), share float8 default random(),
    twice bigint generated always as (id * 2) stored);
create schema "Odd Names";
create table "Odd Names"."a|b'c" (text text);
alter table "Odd Names"."a|b'c" replica identity full;
create table events (id int primary key, note text) partition by range (id);
create table events_all partition of events default;
create materialized view totals as select count(*) from events;
create function secret() returns int language sql security definer as 'select 1';
revoke execute on function secret from public;
grant execute on function secret to app;
grant all on orders, orders_id_seq to app;
create policy own on events to app using (true);
-- This is run during the restore.
create function is_harmless() returns boolean language sql as 'select not rolsuper from pg_roles where rolname = session_user';
create table guarded (id int primary key check (public.is_harmless() or current_setting('session_replication_role') = 'replica'));
insert into orders (tags) select tools.hstore('n', n::text) from generate_series(1, 2000) n;
insert into "Odd Names"."a|b'c" values ('ü');
insert into events select n, md5(n::text) from generate_series(1, 500) n;
refresh materialized view totals;
set session authorization mover;
insert into guarded values (1);
