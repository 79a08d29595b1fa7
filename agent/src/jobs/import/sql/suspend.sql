-- Turns off what would refuse or change the rows of the source, and notes the statements that turn it on again.
set synchronous_commit = local;
begin;
-- A superuser runs these notes, so nobody else may write them.
select 'create schema multigres_import_notes; create table multigres_import_notes.pending (id serial, statement text)'
where not exists (select from pg_catalog.pg_namespace where nspname = 'multigres_import_notes'
  and nspowner = 'postgres'::pg_catalog.regrole) \gexec
select distinct pg_catalog.format('revoke all on multigres_import_notes.pending from %s',
  coalesce(nullif(grantee, 0)::pg_catalog.regrole::pg_catalog.text, 'public'))
from pg_catalog.pg_class, pg_catalog.aclexplode(relacl) where oid = 'multigres_import_notes.pending'::pg_catalog.regclass
  and grantee <> relowner \gexec
commit;
with tables as (select * from (:relations) it where relkind in ('r', 'p')), objects as (select * from (:objects) it where is_own)
select pg_catalog.format('insert into multigres_import_notes.pending (statement) values (%L); %s', undo, change) from (
  select pg_catalog.format('alter table only %s disable %s %I', name, kind, item),
    pg_catalog.format('alter table only %s enable %s %s %I', name, case mode when 'A' then 'always' else 'replica' end, kind,
      item)
  from tables join (
    select tgrelid, 'trigger', tgname, tgenabled from pg_catalog.pg_trigger union all select ev_class, 'rule', rulename,
      ev_enabled from pg_catalog.pg_rewrite
  ) it (oid, kind, item, mode) using (oid) where mode in ('A', 'R') and relkind = 'r'
  union all
  select pg_catalog.format('alter %s %s drop constraint %I', word, name, conname),
    pg_catalog.format('alter %s %s add constraint %I %s; comment on constraint %3$I on %5$s %2$s is %6$L',
      word, name, conname, pg_catalog.pg_get_constraintdef(it.oid), nullif(word, 'table'),
        pg_catalog.obj_description(it.oid, 'pg_constraint'))
  from pg_catalog.pg_constraint it join objects on (kind, objects.oid) in (('table', conrelid), ('type', contypid)),
    pg_catalog.replace(kind, 'type', 'domain') word
  where contype in ('c', 'n') and not convalidated and coninhcount = 0 and :'request'::pg_catalog.jsonb ->> 'method' = 'Logical'
  union all
  -- Rows are written, and foreign keys checked, as the owner of their table.
  select pg_catalog.format('alter role %I bypassrls', rolname), pg_catalog.format('alter role %I nobypassrls', rolname)
  from pg_catalog.pg_roles
  where not rolbypassrls and oid in (select relowner from tables where relforcerowsecurity)
  union all
  select pg_catalog.format('grant %s on %s to %s', word, name, relowner::pg_catalog.regrole),
    pg_catalog.format('revoke %s on %s from %s', word, name, relowner::pg_catalog.regrole)
  from tables, pg_catalog.unnest('{select,insert,update,delete,truncate}'::pg_catalog.text[]) word
  where not pg_catalog.has_table_privilege(relowner, oid, word)
  union all
  -- Checks, indexes and materialized views call functions with an empty search path.
  select pg_catalog.format('alter function %s %s', name, (:set_path)), pg_catalog.format('alter function %s reset search_path',
    name)
  from objects join pg_catalog.pg_proc using (oid)
  where kind = 'routine' and prokind = 'f' and prorettype <> 'trigger'::pg_catalog.regtype
    and not exists (select from pg_catalog.unnest(proconfig) entry where pg_catalog.starts_with(entry, 'search_path='))
) it (change, undo) \gexec
