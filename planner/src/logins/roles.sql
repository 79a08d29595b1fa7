-- All roles as one JSON value, except those of PostgreSQL itself.
select coalesce(pg_catalog.json_agg(pg_catalog.json_build_object(
  'name', rolname,
  'superuser', rolsuper,
  'login', rolcanlogin,
  'attributes', pg_catalog.array_remove(array[case when rolcreatedb then 'createdb' end,
    case when rolreplication then 'replication' end, case when rolbypassrls then 'bypassrls' end], null),
  'limit', rolconnlimit,
  'verifier', rolpassword,
  'comment', pg_catalog.shobj_description(found.oid, 'pg_authid'),
  'memberships', array(
    select pg_catalog.json_build_object(
      'group', pg_catalog.pg_get_userbyid(roleid),
      'grantor', (select rolname from pg_catalog.pg_authid where oid operator(pg_catalog.=) grantor)
    )
    from pg_catalog.pg_auth_members where member operator(pg_catalog.=) found.oid
  ),
  'sessions',
  (select pg_catalog.count(*) from pg_catalog.pg_stat_activity where usesysid operator(pg_catalog.=) found.oid)
)), '[]') from pg_catalog.pg_authid as found where rolname operator(pg_catalog.!~) '^pg_'
