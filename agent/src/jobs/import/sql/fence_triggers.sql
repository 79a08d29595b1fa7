-- Puts the gate before each table. Each is locked on its own, and only briefly.
select pg_catalog.format('create trigger %1$I before insert or update or delete or truncate on %2$s execute function %1$I.gate(); '
  'alter table only %2$s enable always trigger %1$I', :'slot', name)
from (:relations) it
where relkind in ('r', 'p') and (is_own or pg_catalog.pg_has_role(relowner, 'usage'))
  and not exists (select from pg_catalog.pg_trigger where tgrelid = it.oid and tgname = :'slot') \gexec
