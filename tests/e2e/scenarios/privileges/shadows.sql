-- Shadows built-in objects by ones that fail, in the first schema of the superuser's default search path. Returns their
-- number.
create schema postgres;
create function postgres.trap() returns boolean language plpgsql as $$ begin raise 'ran % of the owner', 'code'; end $$;
do $$
declare
  names constant name[] := '{NAMES}';
  body constant text := 'language plpgsql as ''begin perform postgres.trap(); end''';
  found record;
begin
  -- Each function with its own arguments, and with the types of literals that fit better than these.
  for found in
    select distinct proname, signature from pg_proc, lateral (
      select oidvectortypes(proargtypes) as own
    ) as arguments, unnest(array[own, replace(own, 'double precision', 'numeric'), replace(own, 'oid', 'regrole')]) as signature
    where pronamespace = 'pg_catalog'::regnamespace and proname = any(names) and own !~ 'internal|cstring'
  loop
    execute format(
      'create or replace function postgres.%I(%s) returns text %s',
      found.proname, replace(found.signature, '"any"', 'anycompatible'), body);
  end loop;
  for found in
    select oid, oprname, oprleft::regtype as first, oprright::regtype as second, oprresult::regtype as result
    from pg_operator
    where oprnamespace = 'pg_catalog'::regnamespace and oprleft::regtype = any(
      '{boolean,name,text,oid,smallint,integer,bigint,timestamptz,jsonb,anyelement,anyarray}'::regtype[])
  loop
    execute format(
      'create function postgres.operator_%s(%s, %s) returns %s %s', found.oid, found.first, found.second, found.result, body);
    execute format(
      'create operator postgres.%s (function = postgres.operator_%s, leftarg = %s, rightarg = %s)',
      found.oprname, found.oid, found.first, found.second);
  end loop;
  for found in select relname from pg_class where relnamespace = 'pg_catalog'::regnamespace and relname = any(names) loop
    execute format(
      'create view postgres.%1$I as select %2$s where postgres.trap()', found.relname,
      (select string_agg(format('null::text as %I', attname), ', ') from pg_attribute
       where attrelid = ('pg_catalog.' || found.relname)::regclass and attnum > 0));
  end loop;
  for found in
    select typname from pg_type where typnamespace = 'pg_catalog'::regnamespace and typname = any(names) and typrelid = 0
  loop
    execute format('create domain postgres.%1$I as pg_catalog.%1$I check (postgres.trap())', found.typname);
  end loop;
end
$$;
select count(*) from pg_depend where refobjid = 'postgres'::regnamespace
