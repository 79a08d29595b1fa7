create domain amount as int;
create table legacy (id int primary key, v int, w amount);
create table legacy_child (primary key (id)) inherits (legacy);
insert into legacy values (1, -1, -1);
insert into legacy_child values (2, -1, -1);
alter table legacy add constraint positive check (v > 0) not valid;
comment on constraint positive on legacy is 'it''s new';
alter domain amount add check (value > 0) not valid;
-- meanwhile
insert into legacy values (3, 1, 1);
