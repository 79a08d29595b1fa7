-- Gives the objects of some roles in this database to another one. Their databases stay theirs, and a superuser's objects too.
declare
  giver pg_catalog.regrole;
  databases pg_catalog.name[];
  database pg_catalog.name;
begin
  for giver in select oid from pg_catalog.pg_authid where not rolsuper and (:givers) loop
    databases := array(select datname from pg_catalog.pg_database where datdba = giver);
    execute pg_catalog.format('reassign owned by %s to %I', giver, :taker);
    foreach database in array databases loop
      execute pg_catalog.format('alter database %I owner to %s', database, giver);
    end loop;
  end loop;
exception when out_of_memory then
  -- One transaction cannot lock that many objects. The group may keep them, because its members can change them.
  if :taker ~ '^multigres_' then
    raise;
  end if;
end
