-- Each password is `hunter2`.
create extension dblink;
create extension postgres_fdw;
create server far foreign data wrapper postgres_fdw;
create procedure add_role(name text, word text) language plpgsql as $$
begin
  execute format('create role %I password %L', name, word);
end $$;
create role app;
call add_role('app', 'hunter2');

set log_statement = 'all';
set log_min_duration_statement = 0;
set log_parameter_max_length_on_error = -1;
create role one login password 'hunter2';
create role one login password 'hunter2';
ALTER USER one WITH ENCRYPTED PASSWORD E'it\'s hunter2';
alter role one password $$hunter2$$;
alter role nobody password $tag$a $$ hunter2$tag$;
alter role one password U&'\0061hunter2';
alter role one
  password /* the new one */
  'first'
  'hunter2';
alter role one password 'a
ERROR:  hunter2';
alter role one password hunter2;
alter role one password "hunter2";
alter role one pasword hunter2;
alter rol one pasword 'hunter2';
create user two identified by hunter2;
alter role one password 'SCRAM-SHA-256$4096:hunter2=$a:b' valid until 'never';
do $$
declare word text := 'hunter2';
begin
  execute format('alter role nobody password %L', word);
end $$;
do $$ begin execute 'alter role one password ''hunter2'' nonsense'; end $$;
do $$ begin execute 'alter role one password ''hunter2'; end $$;
do $$ begin raise warning 'runs %', 'alter role one password ''hunter2'''; end $$;
create user mapping for one server far options (user 'a', password 'hunter2');
create user mapping for one server far options (user 'a', "password" 'hunter2');
alter user mapping for one server far options (set pass 'hunter2');
create subscription feed connection 'host=/nowhere password=hunter2' publication every;
create subscription feed connection 'postgresql://a:hunter2@%2Fnowhere/b' publication every;
create subscription feed connection 'postgresql://a:%hunter2@%2Fnowhere/b' publication every;
create subscription feed connection 'host=/nowhere password=a hunter2' publication every;
select dblink_connect('host=/nowhere pass' || 'word=hunter2');
select dblink_connect($1) \bind 'host=/nowhere password=hunter2' \g
\r
copy (select 1) to program 'PGPASSWORD=hunter2 false';
alter system set primary_conninfo = 'host=/nowhere password=hunter2';
select pg_reload_conf(), pg_sleep(0.2);

-- These stay as they are.
select 'plain' from absent;
selec 1;
do $$ begin raise 'password authentication failed for user "app"'; end $$;
