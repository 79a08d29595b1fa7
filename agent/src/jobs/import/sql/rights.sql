-- Everything that can have privileges, with the parts of its GRANT, and those privileges that both ends know.
select pg_catalog.concat_ws(' ', prefix, case when kind = 'database' then kind else kind || ' ' || name end, field) as key,
  prefix, kind || ' ' || name as object, field, is_own, acl is null as is_unset, array(
    select pg_catalog.jsonb_build_array(rolname, privilege_type, pg_catalog.bool_or(is_grantable))
    from pg_catalog.aclexplode(nullif(acl, '{}')) left join pg_catalog.pg_roles on pg_roles.oid = grantee
    where (grantee = 0 or rolname ~ '^pg_' or :'profile'::pg_catalog.jsonb -> 'roles' ? rolname)
      and (privilege_type <> 'MAINTAIN' or (:'profile'::pg_catalog.jsonb -> 'version')::pg_catalog.int4 >= 170000)
    group by rolname, privilege_type order by rolname, privilege_type collate "C") as grants
from (
  select null, kind, name, null, is_own, acl from (:objects) it where acl is not null
  union all select null, 'table', name, pg_catalog.format('(%I)', attname), is_own, attacl
    from (:relations) it join pg_catalog.pg_attribute on attrelid = it.oid and not attisdropped
  union all select null, 'database', pg_catalog.quote_ident(datname), null, true,
    coalesce(datacl, pg_catalog.acldefault('d', datdba))
    from pg_catalog.pg_database where datname = pg_catalog.current_database()
  union all select null, 'large object', oid::pg_catalog.text, null, false, coalesce(lomacl, pg_catalog.acldefault('L', lomowner))
    from pg_catalog.pg_largeobject_metadata
  union all select pg_catalog.format('alter default privileges for role %I%s', rolname,
        ' in schema ' || pg_catalog.quote_ident(nspname)), kind, '', null,
      defaclacl is not null, coalesce(defaclacl, case when place.oid = 0
        then pg_catalog.acldefault(pg_catalog.replace(letter, 'S', 's')::"char", it.oid) end)
    from pg_catalog.pg_roles it cross join (:schemas union all select 0, null) place
      cross join (values ('r', 'tables'), ('S', 'sequences'), ('f', 'functions'), ('T', 'types'), ('n', 'schemas'))
        kinds (letter, kind)
      left join pg_catalog.pg_default_acl
        on (defaclrole, defaclnamespace, defaclobjtype::pg_catalog.text) = (it.oid, place.oid, letter)
    where :'profile'::pg_catalog.jsonb -> 'roles' ? rolname
) it (prefix, kind, name, field, is_own, acl)
