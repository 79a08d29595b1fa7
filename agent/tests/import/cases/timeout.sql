create table long (id int primary key, v text);
insert into long select n, md5(n::text) from generate_series(1, 500000) n;
alter database :"DBNAME" set statement_timeout = '300ms';
-- alone: it is slow
