#!/bin/bash
# Ordinary work of the owner of a database, from PostgreSQL's client programs and its manual. The variables of libpq lead to
# the database, as the role `web` with `createdb`. Prints the result of each check, and fails at the first that does.
set -euo pipefail
cd "$(mktemp -d)"
trap 'rm -rf "$PWD"' EXIT
export PGOPTIONS=-cclient_min_messages=warning

sql() { psql -XAtq -v ON_ERROR_STOP=1 -c "$1" "${@:2}"; }
check() { echo "== $1"; }
# Prints a dump without what differs between any two servers: privileges, versions and keys.
dump() { pg_dump --no-acl "$@" | grep -v '^--\|^\\\|^$'; }

check 'its identity'
sql "select current_user, session_user, current_schemas(false), pg_has_role(datdba, 'usage') from pg_database where datname = current_database()"

check 'each kind of object'
psql -Xq -v ON_ERROR_STOP=1 <<'SQL'
create extension citext;
create schema authorization web;
create schema shop;
create type shop.mood as enum ('sad', 'glad');
create type shop.pair as (a int, b int);
create type shop.span as range (subtype = float8);
create domain shop.price as numeric check (value >= 0);
create collation shop.plain (locale = 'C');
create table public.orders (id serial primary key, name citext, price shop.price, mood shop.mood, lines int generated always as identity);
create table shop.events (at int, what text) partition by range (at);
create table shop.events_1 partition of shop.events for values from (0) to (100);
create unlogged table shop.cache (k text primary key);
create table own (v int);
create index concurrently on public.orders (name);
create statistics shop.related on id, price from public.orders;
create sequence shop.numbers;
create view shop.cheap as select id from public.orders where price < 10;
create materialized view shop.totals as select count(*) from public.orders;
create function shop.twice(int) returns int language plpgsql as 'begin return $1 * 2; end';
create function shop.stamp() returns trigger language plpgsql as 'begin new.what := current_user; return new; end';
create procedure shop.nothing() language sql as 'select';
create aggregate shop.total(int) (sfunc = int4pl, stype = int);
create operator shop.! (function = shop.twice, rightarg = int);
create text search configuration shop.words (copy = simple);
create trigger stamp before insert on shop.events for each row execute function shop.stamp();
create rule quiet as on delete to shop.cache do instead nothing;
create publication changes for table public.orders;
select 1 as one into shop.copied;
comment on table public.orders is 'of the shop';
insert into public.orders (name, price, mood) values ('Tea', 3, 'glad'), ('Cup', 12, 'sad') returning id \g /dev/null
insert into shop.events values (1, null);
select lo_from_bytea(7001, 'large') \g /dev/null
SQL
sql 'select what from shop.events'
sql "select schemaname, tablename, tableowner from pg_tables where tablename in ('own', 'orders') order by 2"
sql "select table_schema, table_name from information_schema.tables where table_schema !~ '^(pg_|information)' order by 1, 2"

check 'ownership and its own settings'
sql "alter table public.orders owner to web; alter schema shop owner to web; alter role web set work_mem = '5MB'"
sql "alter role web in database \"$PGDATABASE\" set lock_timeout = '7s'; alter database \"$PGDATABASE\" set timezone = 'Asia/Tokyo'"
sql "select current_setting('work_mem'), current_setting('lock_timeout'), current_setting('timezone')"
sql "alter role web reset work_mem; alter role web in database \"$PGDATABASE\" reset all; alter database \"$PGDATABASE\" reset all"
sql 'alter default privileges for role web grant select on tables to public; alter default privileges revoke select on tables from public'

check 'row security'
sql 'alter table own enable row level security, force row level security; create policy mine on own to web using (true); insert into own values (1)'
sql 'select count(*) from own'
sql 'alter table own no force row level security'

check 'its own sessions'
sql 'select pg_sleep(60)' >/dev/null 2>&1 &
others="from pg_stat_activity where usename = 'web' and pid <> pg_backend_pid() and wait_event = 'PgSleep'"
for _ in $(seq 200); do [[ -z $(sql "select query $others") ]] && sleep 0.05; done || :
sql "select query, pg_cancel_backend(pid) $others"
wait "$!" || echo cancelled

check 'maintenance'
vacuumdb -q --analyze 2>/dev/null
vacuumdb -q --full --table=public.orders
vacuumdb -q --analyze-in-stages --jobs=2 2>/dev/null
reindexdb -q --schema=shop
reindexdb -q --concurrently --table=public.orders
sql 'alter table public.orders cluster on orders_pkey; refresh materialized view shop.totals'
clusterdb -q

check 'pgbench'
pgbench -qi 2>/dev/null
pgbench -t 5 2>/dev/null | grep processed
pgbench -i -I d 2>/dev/null

check 'dumps'
dump | tee plain
pg_dump --format=custom --file=custom
pg_dump --format=directory --jobs=2 --file=directory
pg_dump --clean --if-exists --file=script
pg_dumpall --no-role-passwords | grep -c '^COPY .*\(orders\|multigres\)'

check 'restores'
pg_restore --clean --if-exists --exit-on-error --dbname="$PGDATABASE" custom
pg_restore --clean --if-exists --jobs=2 --dbname="$PGDATABASE" directory
psql -Xq1 -v ON_ERROR_STOP=1 -f script >/dev/null
dump | diff plain -

check 'further databases'
createdb --owner=web scratch
psql -XAtl | grep -c '^scratch|web|'
pg_restore --exit-on-error --dbname=scratch custom
dump scratch | diff plain -
sql 'select pg_sleep(60)' scratch >/dev/null 2>&1 &
dropdb --force scratch
wait "$!" || :

check 'a fresh start'
sql 'drop publication changes; drop owned by web cascade'
sql 'drop schema public cascade; create schema public; create table public.again (id serial)'
sql "select count(*) from information_schema.tables where table_schema !~ '^(pg_|information)'"
