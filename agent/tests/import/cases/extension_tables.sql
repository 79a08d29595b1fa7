-- source: 18.6
create extension scheduler cascade;
insert into scheduler.job (username) values ('somebody');
insert into scheduler.unit values (3);
insert into scheduler.history values ('not dumped');
create table measured (unit int primary key references scheduler.unit);
insert into measured values (3);
-- meanwhile
insert into scheduler.job (username) values ('another');
delete from scheduler.unit where id = 1;
