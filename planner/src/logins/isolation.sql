-- Keeps the operator's roles in their own databases, from the first further database on. Writes nothing if they are.
declare
  -- The ending of the groups of each role, by its oid. It is empty for the main database.
  homes constant pg_catalog.jsonb := (
    select pg_catalog.jsonb_object_agg(id, ending)
    from (
      select oid, rolname from pg_catalog.pg_authid
      union all
      select member, pg_catalog.pg_get_userbyid(roleid)
      from pg_catalog.pg_auth_members join pg_catalog.pg_authid it on it.oid = member and not rolsuper
      where pg_catalog.shobj_description(member, 'pg_authid') ~ '^managed by multigres-operator'
    ) memberships (id, name), pg_catalog.substring(name, '^(?:multigres_owner|multigres_read_write|multigres_read_only)(|_[0-9a-f]{16})$') ending
    where ending is not null);
  mark constant pg_catalog.text := '9999-01-02 03:04:05+00';
  place record;
  who record;
begin
  if not exists (select from pg_catalog.jsonb_each_text(homes) where value <> '') then
    return;
  end if;
  -- A role that is taken over may own the main database, and could then open or drop it.
  for place in
    select datname from pg_catalog.pg_database
    where datname in (pg_catalog.current_database(), 'postgres') and homes ->> datdba::pg_catalog.text <> ''
  loop
    execute pg_catalog.format('alter database %I owner to %s', place.datname, coalesce(
      case when place.datname = pg_catalog.current_database() then pg_catalog.to_regrole('multigres_owner') end, 'postgres'));
  end loop;
  for place in
    select oid, datname, pg_catalog.has_database_privilege('public', oid, 'connect') as is_open, is_main,
      coalesce(datacl, pg_catalog.acldefault('d', datdba)) as rights,
      case when is_main then '' else coalesce(homes ->> datdba::pg_catalog.text, '') end as home
    from pg_catalog.pg_database, lateral (select datname in (pg_catalog.current_database(), 'postgres')) main (is_main)
    -- An interrupted `drop database` leaves this limit.
    where datallowconn and datconnlimit <> -2
  loop
    for who in
      select grantor, coalesce(nullif(grantee, 0)::pg_catalog.regrole::pg_catalog.text, 'public') as grantee
      from pg_catalog.aclexplode(place.rights)
      where privilege_type = 'CONNECT' and (grantee = 0 or homes ->> grantee::pg_catalog.text <> place.home)
    loop
      -- Only its grantor can revoke a right. An earlier turn may have revoked it together with that of the grantor.
      continue when not pg_catalog.has_database_privilege(who.grantor, place.oid, 'connect with grant option');
      execute pg_catalog.format('set local role %s; revoke connect on database %I from %s cascade; set local role none',
        who.grantor::pg_catalog.regrole, place.datname, who.grantee);
    end loop;
    -- The roles that could connect before still can, unless they have another home.
    for who in
      select rolname from pg_catalog.pg_authid
      where (place.is_open and rolcanlogin or place.is_main and rolname in ('multigres_read_only', 'multigres_monitor'))
        and coalesce(homes ->> oid::pg_catalog.text, '') = place.home
        and not pg_catalog.has_database_privilege(oid, place.oid, 'connect')
    loop
      execute pg_catalog.format('grant connect on database %I to %I', place.datname, who.rolname);
    end loop;
    perform pg_catalog.pg_terminate_backend(pid) from pg_catalog.pg_stat_activity
    where datid = place.oid and homes ->> usesysid::pg_catalog.text <> place.home;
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
    select rolname, case when value = '' then 'infinity' else mark end as expiry
    from pg_catalog.pg_authid join pg_catalog.jsonb_each_text(homes) on key = oid::pg_catalog.text
    where rolcanlogin and (value = '') = (rolvaliduntil is not distinct from mark::pg_catalog.timestamptz)
  loop
    execute pg_catalog.format('alter role %I valid until %L', who.rolname, who.expiry);
  end loop;
end
