-- pgmq adds its queues to the extension, so that no dump has them.
-- Dump refuses: table public.queue of an extension
-- Logical refuses: table public.queue of an extension
create extension citext;
create table queue (id int primary key);
insert into queue values (1);
alter extension citext add table queue;
