-- Prints two digests for each object. Its structure is the same in every version of PostgreSQL. Its text need not survive a
-- dump, because PostgreSQL prints expressions from their parsed form.
with objects as (select * from (:objects) it where is_own),
relations as (:relations),
own as (select * from relations where is_own),
facts (name, structure, text) as (
  select kind || ' ' || name, case when :keeps_rights then pg_catalog.pg_get_userbyid(owner)::pg_catalog.text end, description
  from objects left join pg_catalog.pg_description on (classoid, objoid, objsubid) = (class, oid, 0)
  union all select 'extension ' || extname, nspname, extversion from (:extensions) it
  union all select 'table ' || name || ' of an extension', null, null from relations where not is_own and relkind in ('r', 'p')
  union all select 'table ' || name, row (relkind, relkind = 'r' and relpersistence = 'u', relrowsecurity, relforcerowsecurity,
      array(select inhparent::pg_catalog.regclass from pg_catalog.pg_inherits
        where inhrelid = own.oid order by inhseqno))::pg_catalog.text,
      row (relreplident, pg_catalog.pg_get_expr(relpartbound, oid), pg_catalog.pg_get_partkeydef(oid),
        array(select option from pg_catalog.unnest(reloptions) option where option !~ '^autovacuum' order by 1))::pg_catalog.text
    from own where relkind <> 'S'
  union all select pg_catalog.format('column %s.%I', name, attname),
      row (pg_catalog.format_type(atttypid, atttypmod), attgenerated, case when not relispartition then attidentity end,
        collname)::pg_catalog.text,
      row (attnotnull, pg_catalog.pg_get_expr(adbin, adrelid))::pg_catalog.text
    from own join pg_catalog.pg_attribute on attrelid = own.oid and attnum > 0 and not attisdropped and relkind <> 'S'
      left join pg_catalog.pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
        left join pg_catalog.pg_collation on pg_collation.oid = attcollation
  union all select 'sequence ' || name, row (seqtypid, seqstart, seqincrement, seqmin, seqmax, seqcache,
    seqcycle)::pg_catalog.text, null
    from own join pg_catalog.pg_sequence on seqrelid = own.oid
  union all select 'index ' || indexrelid::pg_catalog.regclass, row (name, indisunique, indnatts)::pg_catalog.text,
    pg_catalog.pg_get_indexdef(indexrelid)
    from relations join pg_catalog.pg_index on indrelid = relations.oid and indisvalid
  union all select pg_catalog.format('constraint %I on %s', conname, name),
    row (contype, convalidated, condeferrable, condeferred)::pg_catalog.text,
      pg_catalog.pg_get_constraintdef(it.oid)
    from pg_catalog.pg_constraint it join objects on (kind, objects.oid) = (case conrelid when 0 then 'type' else 'table' end,
      greatest(conrelid, contypid))
    where contype not in ('n', 't') and coninhcount = 0 and conparentid = 0
  union all select pg_catalog.format('trigger %I on %s', tgname, name), row (tgfoid::pg_catalog.regprocedure, tgtype,
    tgenabled)::pg_catalog.text, pg_catalog.pg_get_triggerdef(it.oid)
    from relations join pg_catalog.pg_trigger it on tgrelid = relations.oid and not tgisinternal
      and tgname !~ '^multigres_import_\d+$'
  union all select case when ev_type = '1' then 'view ' || name else pg_catalog.format('rule %I on %s', rulename, name) end,
      row (ev_type, ev_enabled, is_instead)::pg_catalog.text, pg_catalog.pg_get_ruledef(it.oid)
    from own join pg_catalog.pg_rewrite it on ev_class = own.oid
  union all select pg_catalog.format('policy %I on %s', polname, name),
      row (polcmd, polpermissive, array(select rolname from pg_catalog.pg_roles
        where oid = any (polroles) order by 1))::pg_catalog.text,
      row (pg_catalog.pg_get_expr(polqual, polrelid), pg_catalog.pg_get_expr(polwithcheck, polrelid))::pg_catalog.text
    from relations join pg_catalog.pg_policy on polrelid = relations.oid
  union all select 'routine ' || name,
      row (prokind, prorettype::pg_catalog.regtype, prosrc, provolatile, proisstrict, prosecdef, proleakproof,
        pg_catalog.cardinality(proconfig))::pg_catalog.text,
      case when prokind <> 'a' then pg_catalog.pg_get_functiondef(oid) end
    from objects join pg_catalog.pg_proc using (oid) where kind = 'routine'
  union all select 'type ' || name, row (typtype, pg_catalog.format_type(typbasetype, typtypmod), typnotnull,
      array(select enumlabel from pg_catalog.pg_enum where enumtypid = objects.oid order by enumsortorder))::pg_catalog.text,
        pg_catalog.pg_get_expr(typdefaultbin, 0)
    from objects join pg_catalog.pg_type using (oid) where kind = 'type'
  union all select pg_catalog.pg_describe_object(tableoid, oid, 0), row (castfunc::pg_catalog.regprocedure, castcontext,
    castmethod)::pg_catalog.text, null
    from pg_catalog.pg_cast it where oid >= 16384 and :is_own
  union all select 'event trigger ' || evtname, null, null
    from pg_catalog.pg_event_trigger it
    where :is_own and (:'request'::pg_catalog.jsonb #> '{exclude,eventTriggers}' ? evtname) is not true
  union all select 'privileges of ' || key, grants::pg_catalog.text, null from (:rights) it
    where :keeps_rights and is_own and grants <> '{}'
  union all select 'setting ' || name, row (role, is_local, value)::pg_catalog.text, null from (:settings) it where :keeps_rights
)
select pg_catalog.translate(name, E'\n\t', '  '), part,
  pg_catalog.left(pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to(value, :'charset')), 'hex'), 16)
from facts, lateral (values ('structure', coalesce(structure, '')), ('text', text)) parts (part, value) where value is not null;
select 'end';
