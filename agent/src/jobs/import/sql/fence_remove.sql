-- Removes an open fence.
select pg_catalog.format('drop trigger %I on %s', tgname, tgrelid::pg_catalog.regclass) from pg_catalog.pg_trigger
where tgname = :'slot' \gexec
drop schema :"slot" cascade;
