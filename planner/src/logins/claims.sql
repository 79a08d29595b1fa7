-- Ends the power of roles with `createrole` over names that the operator uses. They may have created these in advance.
declare
  found record;
begin
  for found in
    select rolname, member::pg_catalog.regrole as creator
    from pg_catalog.pg_authid it left join pg_catalog.pg_auth_members made
      on roleid = it.oid and admin_option and pg_catalog.to_jsonb(made) @> '{"set_option": false, "inherit_option": false}'
    where not rolsuper and case
      when rolname ~ '^multigres_' then member is not null or rolcanlogin
        and rolname ~ '^(multigres_owner|multigres_read_|multigres_no_access)'
      else member is not null and pg_catalog.shobj_description(it.oid, 'pg_authid') ~ '^managed by multigres-operator' end
  loop
    if found.rolname !~ '^multigres_' then
      execute pg_catalog.format('revoke %I from %s cascade', found.rolname, found.creator);
    elsif pg_catalog.to_regrole(pg_catalog.quote_ident(found.rolname)) is not null then
      execute pg_catalog.format('alter role %I rename to %I', found.rolname,
        'renamed_' || pg_catalog.left(pg_catalog.gen_random_uuid()::pg_catalog.text, 8));
    end if;
  end loop;
end
