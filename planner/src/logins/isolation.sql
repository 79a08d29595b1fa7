-- Keeps the operator's roles in their own databases, from the first further database on. Writes nothing if they are.
declare
  -- The endings of the groups of each role, by its oid. That of the main database is empty.
  homes constant pg_catalog.jsonb := (
    with recursive memberships (id, name) as (
      select oid, rolname from pg_catalog.pg_authid
      union all
      select member, pg_catalog.pg_get_userbyid(roleid)
      from pg_catalog.pg_auth_members join pg_catalog.pg_authid it on it.oid = member and not rolsuper
      where pg_catalog.shobj_description(member, 'pg_authid') ~ '^managed by multigres-operator'
    ), residents (id, ending) as (
      select id, ending from memberships, pg_catalog.substring(name,
        '^(?:multigres_owner|multigres_read_write|multigres_read_only|multigres_no_access)(|_[0-9a-f]{16})$') ending
      where ending is not null
      union
      -- A role that one with `createrole` has made lives with that.
      select roleid, ending from residents join pg_catalog.pg_auth_members made on member = id
      where admin_option and pg_catalog.to_jsonb(made) @> '{"set_option": false, "inherit_option": false}'
    )
    select pg_catalog.jsonb_object_agg(id, endings)
    from (select id, pg_catalog.jsonb_agg(ending) from residents group by id) roles (id, endings));
  main constant pg_catalog.jsonb := '[""]';
  mark constant pg_catalog.text := '9999-01-02 03:04:05+00';
  place record;
  who record;
begin
  if not exists (select from pg_catalog.jsonb_each(homes) where value <> main) then
    return;
  end if;
  -- A role that is taken over may own the main database, and could then open or drop it.
  for place in
    select datname from pg_catalog.pg_database
    where datname in (pg_catalog.current_database(), 'postgres') and homes -> datdba::pg_catalog.text <> main
  loop
    execute pg_catalog.format('alter database %I owner to %s', place.datname, coalesce(
      case when place.datname = pg_catalog.current_database() then pg_catalog.to_regrole('multigres_owner') end, 'postgres'));
  end loop;
  for place in
    select oid, datname, pg_catalog.has_database_privilege('public', oid, 'connect') as is_open, is_main,
      coalesce(datacl, pg_catalog.acldefault('d', datdba)) as rights,
      case when is_main then main else coalesce(homes -> datdba::pg_catalog.text, main) end as home,
      -- `createdb` and its like connect to this one first.
      array(select oid from pg_catalog.pg_authid where rolcreatedb and rolcanlogin and homes ? oid::pg_catalog.text
        and datname = case pg_catalog.current_database() when 'postgres' then 'template1' else 'postgres' end) as guests
    from pg_catalog.pg_database, lateral (select datname in (pg_catalog.current_database(), 'postgres')) it (is_main)
    -- An interrupted `drop database` leaves this limit.
    where datallowconn and datconnlimit <> -2
  loop
    for who in
      select grantor, coalesce(nullif(grantee, 0)::pg_catalog.regrole::pg_catalog.text, 'public') as grantee
      from pg_catalog.aclexplode(place.rights)
      where privilege_type = 'CONNECT' and grantee <> all (place.guests)
        and (grantee = 0 or not homes -> grantee::pg_catalog.text @> place.home)
    loop
      -- Only its grantor can revoke a right. An earlier turn may have revoked it together with that of the grantor.
      continue when not pg_catalog.has_database_privilege(who.grantor, place.oid, 'connect with grant option');
      execute pg_catalog.format('set local role %s; revoke connect on database %I from %s cascade; set local role none',
        who.grantor::pg_catalog.regrole, place.datname, who.grantee);
    end loop;
    -- The roles that could connect before still can, unless they have another home.
    for who in
      select rolname from pg_catalog.pg_authid
      where (oid = any (place.guests) or coalesce(homes -> oid::pg_catalog.text, main) @> place.home
          and (place.is_open and rolcanlogin or place.is_main and rolname in ('multigres_read_only', 'multigres_monitor')
            or (place.is_main or place.home <> main) and rolname ~ '^multigres_no_access'))
        and not pg_catalog.has_database_privilege(oid, place.oid, 'connect')
    loop
      execute pg_catalog.format('grant connect on database %I to %I', place.datname, who.rolname);
    end loop;
    perform pg_catalog.pg_terminate_backend(pid) from pg_catalog.pg_stat_activity
    where datid = place.oid and usesysid <> all (place.guests) and not homes -> usesysid::pg_catalog.text @> place.home;
  end loop;

  -- A gateway checks passwords itself, and serves `LISTEN` without a session of the role. Its pooler asks if
  -- `rolvaliduntil > now()`, and finds this operator first. So a password with the mark has expired only for gateways.
  if pg_catalog.to_regproc('multigres.is_later') is null then
    execute pg_catalog.format(
      'create function multigres.is_later(timestamptz, timestamptz) returns boolean immutable return $1 > $2 and $1 <> %L',
      mark);
    create operator multigres.> (function = multigres.is_later, leftarg = timestamptz, rightarg = timestamptz);
  end if;
  for who in
    select rolname, case when value @> main then 'infinity' else mark end as expiry
    from pg_catalog.pg_authid join pg_catalog.jsonb_each(homes) on key = oid::pg_catalog.text
    where rolcanlogin and (value @> main) = (rolvaliduntil is not distinct from mark::pg_catalog.timestamptz)
      -- A password that its creator lets expire must do so.
      and (coalesce(rolvaliduntil, 'infinity') >= mark::pg_catalog.timestamptz
        or pg_catalog.shobj_description(oid, 'pg_authid') ~ '^managed by multigres-operator')
  loop
    execute pg_catalog.format('alter role %I valid until %L', who.rolname, who.expiry);
  end loop;
end
