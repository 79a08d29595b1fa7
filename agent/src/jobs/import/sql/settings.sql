-- The settings of the database, whose `role` is empty, and of roles. The operator and the fence have set the omitted ones.
select coalesce(rolname, '') as role, setdatabase <> 0 as is_local, name, pg_catalog.substr(entry, pg_catalog.length(name) + 2)
  as value
from pg_catalog.pg_db_role_setting left join pg_catalog.pg_roles on pg_roles.oid = setrole, pg_catalog.unnest(setconfig) entry,
  pg_catalog.split_part(entry, '=', 1) name
where setdatabase in (0, (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database()))
  and (setdatabase = 0 or entry <> 'default_transaction_read_only=off')
  and case when setrole = 0 then name <> 'default_transaction_read_only'
    else not rolsuper or rolname = 'postgres' and setdatabase = 0 end
