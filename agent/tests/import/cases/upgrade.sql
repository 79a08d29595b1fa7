-- alone: the source belongs to this operator
\ir ../../../../planner/src/logins/groups.sql
\ir ../../../../planner/src/logins/existing_objects.sql
select 'create role auditor', 'grant auditor to app' where to_regrole('auditor') is null \gexec
select 'create role multigres_import' where to_regrole('multigres_import') is null \gexec
comment on role multigres_import is '{"stage": "Imported"}';
create schema multigres;
create table multigres.heartbeat (ts bigint);
create schema private;
create table private.keys (id serial primary key);
create extension pgcrypto;
revoke execute on function gen_salt(text) from public;
set role multigres_owner;
create table salary (id int generated always as identity primary key, v int);
insert into salary (v) values (1);
revoke all on salary from multigres_read_only, multigres_read_write;
revoke update on salary from multigres_owner;
grant select (id) on salary to auditor with grant option;
alter table salary enable row level security, force row level security;
create policy writers on salary to multigres_read_write using (v > 5);
alter default privileges revoke select on tables from multigres_read_only;
alter default privileges revoke execute on functions from public;
alter default privileges in schema public grant insert on tables to auditor;
reset role;
create materialized view payroll as select count(*), date_trunc('day', '2020-01-01 20:00Z'::timestamptz) from salary;
revoke temporary on database :"DBNAME" from public;
alter database :"DBNAME" set timezone = 'America/Lima';
alter database :"DBNAME" set search_path = private, "Odd, one", public;
alter database :"DBNAME" set app.mode = 'it''s';
alter role app in database :"DBNAME" set work_mem = '7MB';
set timezone = 'America/Lima';
refresh materialized view payroll;
-- meanwhile
update salary set v = 2;
-- probe
begin;
set local role multigres_owner;
create table public.later ();
create function public.later() returns int return 1;
reset role;
select role, name, word, has_table_privilege(role, name, word), (select relowner::regrole from pg_class where oid = name::regclass),
  has_column_privilege(role, 'public.salary', 'id', 'select with grant option'), has_database_privilege(role, current_database(), 'temp'),
  has_function_privilege(role, 'public.later()', 'execute'), has_function_privilege(role, 'public.gen_salt(text)', 'execute')
from unnest('{app,multigres_owner,multigres_read_write,multigres_read_only}'::text[]) role,
  unnest('{public.salary,public.later,private.keys}'::text[]) name, unnest('{select,insert,update}'::text[]) word order by 1, 2, 3;
select setrole::regrole, array_remove(setconfig, 'default_transaction_read_only=on')
from pg_db_role_setting join pg_database on oid = setdatabase
where datname = current_database() and setrole <> 'postgres'::regrole order by 2;
rollback;
