-- Publishes the tables, unless PostgreSQL would then refuse to change one. It has the same rules for updates and deletions.
begin;
select pg_catalog.format('create publication %I%s', :'slot', ' for table ' || pg_catalog.string_agg('only ' || name, ', '))
from (:relations) it where relkind = 'r' and oid not in (select oid from (:unpublishable) it) \gexec
savepoint unlocked;
select (:set_path), pg_catalog.format('explain delete from only %s', name), 'rollback to unlocked'
from (:relations) it where :is_published and not relhasrules and pg_catalog.has_table_privilege(oid, 'delete') \gexec
commit;
