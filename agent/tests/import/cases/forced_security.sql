create table tenant (id int primary key, v text);
create table lease (id int primary key references tenant);
insert into tenant values (1, 'a');
insert into lease values (1);
alter table tenant enable row level security, force row level security;
create policy own on tenant using (v = current_setting('app.t', true));
create materialized view visible as select count(*) from tenant with no data;
alter table tenant owner to app;
alter table visible owner to app;
refresh materialized view visible;
-- meanwhile
insert into tenant values (2, 'b');
-- probe
select rolname from pg_roles where rolbypassrls and not rolsuper;
