-- Creates the schema of the fence, its state, and the function that each writer passes.
select 'create schema $SLOT' where not :is_built \gexec
create sequence if not exists $SLOT.state;
create or replace function $SLOT.gate() returns trigger language plpgsql security definer set search_path = pg_catalog, pg_temp as $$
begin
  perform pg_catalog.pg_advisory_xact_lock_shared($GATE);
  if (select last_value from $SLOT.state) = 2 then
    raise read_only_sql_transaction using message = 'this database is read-only, because its copy has taken over';
  end if;
  return null;
end
$$;
