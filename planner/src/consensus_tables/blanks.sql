-- Creates the tables of which `replace.sql` makes those of Multigres. Their ids can only be changed in a later transaction.
declare
  name text;
begin
  if :is_rebuild then
    -- The poolers would run the functions of its owner.
    if exists (select from pg_catalog.pg_namespace join pg_catalog.pg_authid it on it.oid = nspowner where nspname = 'multigres'
      and not rolsuper) then
      execute pg_catalog.format('alter schema multigres rename to %I',
        'multigres_' || pg_catalog.left(pg_catalog.gen_random_uuid()::pg_catalog.text, 8));
    end if;
    create schema if not exists multigres;
  elsif coalesce(pg_catalog.to_regclass('multigres.current_rule')::pg_catalog.oid < 16384, true)
    or pg_catalog.obj_description(pg_catalog.to_regnamespace('multigres'), 'pg_namespace') ~ '^not replaced'
  then
    return;
  end if;
  foreach name in array :names loop
    execute pg_catalog.format('create table if not exists multigres.%I ()', 'blank_' || name);
  end loop;
end
