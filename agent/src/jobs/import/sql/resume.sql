-- Runs the noted statements, each exactly once. Only the last commit waits for the standbys.
set synchronous_commit = local;
select exists (select from pg_catalog.pg_namespace where nspname = 'multigres_import_notes'
  and nspowner = 'postgres'::pg_catalog.regrole) as has_notes \gset
\if :has_notes
select pg_catalog.format('%s; delete from multigres_import_notes.pending where id = %s', statement, id)
from multigres_import_notes.pending order by id \gexec
set synchronous_commit = on;
drop schema multigres_import_notes cascade;
\endif
