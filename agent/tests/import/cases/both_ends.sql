create table early (id int primary key);
-- at both ends
create table late (id int primary key);
create index on early (id desc);
-- meanwhile
insert into late values (1);
