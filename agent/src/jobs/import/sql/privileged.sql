-- Prints a pattern for each entry of a dump that only a superuser can create, but that gives its owner no such rights.
select pg_catalog.format('^[0-9]*; %s %s ', tableoid, oid) from pg_catalog.pg_cast where oid >= 16384 and castmethod <> 'b'
  and castfunc < 16384
union all
select pg_catalog.format('^[0-9]*; %s %s ', it.tableoid, it.oid) from pg_catalog.pg_proc it
  join pg_catalog.pg_language on pg_language.oid = prolang
where it.oid >= 16384 and lanpltrusted and (proleakproof or exists (select from pg_catalog.unnest(proconfig) entry
  where entry ~ '^[^=]*\.'))
union all
select '^[0-9]*; 0 0 COMMENT - CAST ';
