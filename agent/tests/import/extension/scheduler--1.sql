-- An extension with the habits of pg_cron, pg_partman and PostGIS.
select set_config('search_path', 'scheduler, ' || reset_val, true) from pg_settings where name = 'search_path';
create table job (id serial primary key, area cube, username text default current_user);
alter table job enable row level security;
create policy own on job using (username = current_user);
create table unit (id int primary key);
insert into unit values (1), (2);
create table history (note text);
select pg_extension_config_dump('job', '');
select pg_extension_config_dump('job_id_seq', '');
select pg_extension_config_dump('unit', 'where id > 2');
