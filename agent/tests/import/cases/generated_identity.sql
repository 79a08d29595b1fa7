-- Publishing this table would make its updates fail.
-- source: 18.6
create table doubled (id int primary key, v int, g int generated always as (v * 2) stored, h int generated always as (v * 3) virtual);
alter table doubled replica identity full;
insert into doubled values (1, 1), (2, null);
alter table doubled add constraint filled not null v not valid;
-- meanwhile
update doubled set v = 5 where id = 1;
