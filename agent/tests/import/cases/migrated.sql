-- Logical stops: has changed: view public.one,type public.state,table public.part
create type state as enum ('old');
create table whole (id int primary key) partition by list (id);
create table part partition of whole default;
create view one as select 1 as v;
-- meanwhile
alter type state rename value 'old' to 'new';
alter table whole detach partition part;
create or replace view one as select 2 as v;
