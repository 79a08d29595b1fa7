-- Creates the groups whose members are the roles of applications, and grants them their rights to the tables that
-- owners or the superuser create later. `rights.sql` then replaces the superuser's part.
set local search_path = pg_catalog, pg_temp;
do $$
declare
  name pg_catalog.text;
begin
  foreach name in array array['multigres_owner', 'multigres_read_write', 'multigres_read_only'] loop
    if pg_catalog.to_regrole(name) is null then
      execute pg_catalog.format('create role %I', name);
    end if;
  end loop;
  execute pg_catalog.format('alter database %I owner to multigres_owner', pg_catalog.current_database());
end
$$;
grant multigres_read_only to multigres_read_write;
grant multigres_read_write to multigres_owner;
alter default privileges for role postgres, multigres_owner grant usage on schemas to multigres_read_only;
alter default privileges for role postgres, multigres_owner grant select on tables to multigres_read_only;
alter default privileges for role postgres, multigres_owner grant select on sequences to multigres_read_only;
alter default privileges for role postgres, multigres_owner
  grant insert, update, delete, truncate on tables to multigres_read_write;
alter default privileges for role postgres, multigres_owner
  grant usage, select, update on sequences to multigres_read_write;
