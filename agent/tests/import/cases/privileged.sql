create cast (varchar as uuid) with inout as implicit;
comment on cast (varchar as uuid) is 'for JDBC';
create type level as enum ('low');
create function tight(level) returns int language sql leakproof immutable as 'select 1';
create function configured() returns text language sql set app.x = '1' as $$select current_setting('app.x')$$;
create table ranked (id int primary key default tight('low'));
insert into ranked default values;
-- probe
select configured();
