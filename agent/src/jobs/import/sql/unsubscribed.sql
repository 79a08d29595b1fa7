-- Prints the tables in `found` whose changes the subscription does not apply.
select name from pg_catalog.json_to_recordset(:'found') as (name text)
where name::pg_catalog.regclass not in (select srrelid from pg_catalog.pg_subscription_rel where srsubstate = 'r')
