-- Logical stops: other rows than in the source: public.price
create table price (id int primary key, v int);
insert into price values (1, 5);
-- meanwhile
alter table price alter v type int using v * 100;
