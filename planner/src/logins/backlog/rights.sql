-- The objects that lack the rights of `existing_objects.sql`, for the groups beside that of `task`.
select 0, false, here, classid, objid, pg_catalog.replace(case
    when task.kind = 'unread_sequences' then 'grant select on sequence %1$s to multigres_read_only@'
    when relkind is null then 'grant usage on schema %1$s to multigres_read_only@; grant create on schema %1$s to multigres_owner@'
    when relkind = 'S' then 'grant select on sequence %1$s to multigres_read_only@; '
      'grant usage, select, update on sequence %1$s to multigres_read_write@'
    else 'grant select on %1$s to multigres_read_only@; grant insert, update, delete, truncate on %1$s to multigres_read_write@'
  end, '@', ending)
from (
  select tableoid, oid, oid, null from pg_catalog.pg_namespace
  union all select tableoid, oid, relnamespace, relkind from pg_catalog.pg_class where relkind in ('r', 'p', 'v', 'm', 'f', 'S')
) objects (classid, objid, place, relkind) join pg_catalog.pg_namespace on pg_namespace.oid = place
where objid::pg_catalog.int8 <@ ids and nspname !~ '^(pg_|(information_schema|multigres|multigres_shard)$)'
  and case when task.kind = 'without_rights' then true when relkind = 'S' then
    pg_catalog.has_sequence_privilege(pg_catalog.to_regrole('multigres_read_write' || ending), objid, 'select')
    and not pg_catalog.has_sequence_privilege(pg_catalog.to_regrole('multigres_read_only' || ending), objid, 'select') end
