create function base(int) returns int language sql immutable as 'select $1';
create function inlined(int) returns int language sql immutable as 'select base($1)';
create function called(int) returns int language plpgsql immutable as 'begin return base($1); end';
create table checked (id int primary key check (called(id) > 0));
create index on checked (inlined(id));
insert into checked values (1);
create materialized view computed as select inlined(1), called(2);
create materialized view above as select count(*) from computed;
-- meanwhile
insert into checked values (2);
