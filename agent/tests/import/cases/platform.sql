-- exclude: {"schemas": ["Platform *"], "extensions": ["adminpack"], "eventTriggers": ["watch"]}
create extension adminpack;
create schema "Platform *";
create extension ltree schema "Platform *";
create table "Platform *".log (v text);
create function "Platform *".low(int) returns int language internal as 'int4abs';
create function "Platform *".watch() returns event_trigger language plpgsql as 'begin end';
create event trigger watch on ddl_command_end execute function "Platform *".watch();
comment on event trigger watch is 'of the platform';
create table kept (id int primary key);
insert into kept values (1);
-- meanwhile
update "Platform *".log set v = '';
-- afterwards
drop schema "Platform *" cascade;
drop extension adminpack;
