-- If the source of an upgrade has no roles of applications, the copy goes back to the superuser at the end.
insert into multigres_import_notes.pending (statement)
select pg_catalog.format('reassign owned by %1$s to postgres; drop owned by %1$s; drop role %1$s; alter role postgres in database %2$I reset all',
  'multigres_owner, multigres_read_write, multigres_read_only', pg_catalog.current_database())
where :keeps_rights and not :'profile'::pg_catalog.jsonb -> 'roles' ? 'multigres_owner';
