-- Dump refuses: other rows in the views public.overview
-- Logical refuses: other rows in the views public.overview
create table hidden (id int primary key);
alter table hidden enable row level security, force row level security;
create view overview as select count(*) from hidden;
