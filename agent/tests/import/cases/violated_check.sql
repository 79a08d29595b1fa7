-- Only the rows show this problem.
-- Dump refuses: violates check constraint "recent"
-- Logical stalls: violates check constraint "recent"
create function is_recent(int) returns bool language sql as 'select true';
create table aged (id int primary key constraint recent check (public.is_recent(id)));
insert into aged values (1);
create or replace function is_recent(int) returns bool language sql as 'select false';
