-- The roles that can make PostgreSQL connect to itself without a password, separated by commas.
select pg_catalog.string_agg(pg_catalog.quote_ident(r.rolname), ', ' order by r.rolname)
from pg_catalog.pg_roles r
where not r.rolsuper and not pg_catalog.starts_with(r.rolname, 'pg_') and (
  exists (
    select from pg_catalog.pg_proc p
    where p.proname = 'dblink_connect_u' and p.prosecdef and pg_catalog.has_function_privilege(r.oid, p.oid, 'execute'))
  or exists (
    select from pg_catalog.pg_user_mapping m, pg_catalog.pg_options_to_table(m.umoptions) o
    where m.umuser in (0, r.oid) and o.option_name = 'password_required'
      and pg_catalog.lower(o.option_value) in ('false', 'off', '0')))
