-- Prints a pattern for each entry of a dump that is not restored. Older versions of pg_dump repeat the policies of extensions.
select pg_catalog.format('^[0-9]*; [0-9]* [0-9]* %s ', kind)
from pg_catalog.unnest(array['SCHEMA', 'EXTENSION', 'COMMENT - EXTENSION', 'EVENT TRIGGER',
  'COMMENT - EVENT TRIGGER', 'MATERIALIZED VIEW DATA', 'TRIGGER .* multigres_import_[0-9]*']) kind
union all
select pg_catalog.format('^[0-9]*; (0 %s ROW SECURITY|3256 %s POLICY) ', it.oid, pg_policy.oid)
from pg_catalog.pg_class it left join pg_catalog.pg_policy on polrelid = it.oid where relrowsecurity and not :is_own;
