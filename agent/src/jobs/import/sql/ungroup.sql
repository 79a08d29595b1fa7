-- If the source of an upgrade has no roles of applications, the copy goes back to the superuser at the end. This is tried now,
-- because it must not fail behind the fence.
insert into multigres_import_notes.pending (statement)
select pg_catalog.format('reassign owned by multigres_owner to postgres; drop owned by multigres_owner; '
  'drop owned by multigres_read_write; drop owned by multigres_read_only; '
  'drop role multigres_owner, multigres_read_write, multigres_read_only; alter role postgres in database %I reset all',
  pg_catalog.current_database())
where :keeps_rights and not :'profile'::pg_catalog.jsonb -> 'roles' ? 'multigres_owner'
returning 'begin', statement, 'rollback' \gexec
