create table stamped (id int primary key, at timestamptz) partition by hash (id);
create table stamped_all partition of stamped for values with (modulus 1, remainder 0);
insert into stamped values (1, '2020-01-01');
create function stamp() returns trigger language plpgsql as 'begin new.at = now(); return new; end';
create trigger always before insert or update on stamped for each row execute function stamp();
create trigger replica before insert on stamped_all for each row execute function stamp();
alter table stamped enable always trigger always;
alter table stamped_all enable replica trigger replica;
-- meanwhile
insert into stamped values (2);
