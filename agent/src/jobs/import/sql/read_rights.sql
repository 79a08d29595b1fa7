-- The roles, owners, privileges and settings of the source as JSON.
select pg_catalog.json_build_object(
  'roles', array(
    select pg_catalog.json_build_object('name', rolname, 'comment', pg_catalog.shobj_description(oid, 'pg_authid'), 'inherits',
      rolinherit,
      'bypasses', rolbypassrls or rolsuper, 'creates_databases', rolcreatedb, 'creates_roles', rolcreaterole, 'groups', array(
        select pg_catalog.to_jsonb(membership) || pg_catalog.jsonb_build_object('parent', pg_catalog.pg_get_userbyid(roleid))
        from pg_catalog.pg_auth_members membership where member = it.oid))
    from pg_catalog.pg_roles it where :'profile'::pg_catalog.jsonb -> 'roles' ? rolname and rolname <> 'postgres'),
  'owners', array(
    select pg_catalog.json_build_object('kind', kind, 'name', name, 'role', pg_catalog.pg_get_userbyid(owner)) from (
      select kind, name, owner from (:objects) it where is_own
      union all select 'large object', oid::pg_catalog.text, lomowner from pg_catalog.pg_largeobject_metadata) it),
  'rights', array(select pg_catalog.json_build_object('key', key, 'wanted', grants) from (:rights) it where not is_unset),
  'settings', array(select pg_catalog.to_json(it) from (:settings) it))
