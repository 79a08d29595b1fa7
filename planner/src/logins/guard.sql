-- Makes `multigres_shard.owns` tell if a key belongs to this shard. Writes nothing if it does.
declare
  body constant pg_catalog.text := :body;
  place constant pg_catalog.oid := pg_catalog.to_regnamespace('multigres_shard');
  is_foreign constant boolean := exists (
    select from pg_catalog.pg_authid where not rolsuper and oid in (
      select nspowner from pg_catalog.pg_namespace where oid = place
      union select proowner from pg_catalog.pg_proc where pronamespace = place));
  existing constant pg_catalog.text := (
    select prosrc from pg_catalog.pg_proc
    where oid = pg_catalog.to_regprocedure('multigres_shard.owns(pg_catalog.text)') and not is_foreign);
begin
  -- A shard that needs no guard may have that of another shard, from which it was restored.
  if existing = body or (existing is null and not :is_needed) then
    return;
  end if;
  if is_foreign then
    -- Its owner could replace the function. The new name is random, so that it cannot be taken in advance.
    execute pg_catalog.format(
      'alter schema multigres_shard rename to %I',
      'multigres_shard_' || pg_catalog.left(pg_catalog.gen_random_uuid()::pg_catalog.text, 8));
  end if;
  if is_foreign or place is null then
    create schema multigres_shard;
  end if;
  execute pg_catalog.format(
    'create or replace function multigres_shard.owns(key pg_catalog.text) returns boolean '
    'language sql immutable strict parallel safe as %L', body);
  grant usage on schema multigres_shard to public;
  grant execute on function multigres_shard.owns(pg_catalog.text) to public;
end
