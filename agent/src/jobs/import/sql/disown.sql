-- Gives the owners' group all objects that the import has created. They are younger than its role.
select pg_catalog.format('alter %s %s owner to multigres_owner', kind, name) from (:objects) it
where is_own and oid > 'multigres_import'::pg_catalog.regrole and owner <> pg_catalog.to_regrole('multigres_owner')
  order by kind = 'sequence' \gexec
