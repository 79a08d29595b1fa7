-- Grants the groups of `groups.sql` their rights to the schemas, tables and sequences that exist.
do $$
declare
  place pg_catalog.text;
begin
  for place in
    select pg_catalog.quote_ident(nspname) from pg_catalog.pg_namespace
    where nspname !~ '^pg_' and nspname not in ('information_schema', 'multigres', 'multigres_shard')
  loop
    execute pg_catalog.format('grant usage on schema %s to multigres_read_only', place);
    execute pg_catalog.format('grant create on schema %s to multigres_owner', place);
    execute pg_catalog.format('grant select on all tables in schema %s to multigres_read_only', place);
    execute pg_catalog.format('grant select on all sequences in schema %s to multigres_read_only', place);
    execute pg_catalog.format(
      'grant insert, update, delete, truncate on all tables in schema %s to multigres_read_write', place);
    execute pg_catalog.format(
      'grant usage, select, update on all sequences in schema %s to multigres_read_write', place);
  end loop;
end
$$;
