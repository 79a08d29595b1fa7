-- Creates the roles in `found`. None can log in or become a superuser. The comment tells the operator which ones are its own.
select case when pg_catalog.to_regrole(pg_catalog.quote_ident(name)) is null then pg_catalog.format('create role %I', name) end,
  pg_catalog.format('alter role %I %sinherit %sbypassrls %screatedb %screaterole', name, case when not inherits then 'no' end,
    case when not bypasses then 'no' end, case when not creates_databases then 'no' end, case when not creates_roles
      then 'no' end),
  pg_catalog.format('comment on role %I is %L', name, comment)
from pg_catalog.json_to_recordset(:'found'::pg_catalog.json -> 'roles')
  as (name text, comment text, inherits bool, bypasses bool, creates_databases bool, creates_roles bool) \gexec
select pg_catalog.format('grant %I to %I%s', parent, name, ' with '
  || nullif(pg_catalog.concat_ws(', ', case when pg_catalog.bool_or(admin_option) then 'admin option' end,
  'inherit ' || pg_catalog.bool_or(inherit_option), 'set ' || pg_catalog.bool_or(set_option)), ''))
from pg_catalog.json_to_recordset(:'found'::pg_catalog.json -> 'roles') as it (name text, groups json),
  pg_catalog.json_to_recordset(groups) as (parent text, admin_option bool, inherit_option bool, set_option bool)
where parent in (select rolname from pg_catalog.pg_roles where not rolsuper)
  and (parent !~ '^pg_.*_server_' or not :'request'::pg_catalog.jsonb ? 'secretRef')
group by parent, name \gexec
