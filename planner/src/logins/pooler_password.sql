-- Gives the superuser of the poolers, if it exists, the password of `postgres`. Standbys log in to their primary with it.
declare
  verifier constant pg_catalog.text := (select rolpassword from pg_catalog.pg_authid where rolname = 'postgres');
begin
  if exists (
    select from pg_catalog.pg_authid where rolname = 'multigres_pooler' and rolsuper and rolpassword is distinct from verifier
  ) then
    execute pg_catalog.format('alter role multigres_pooler password %L', verifier);
  end if;
end
