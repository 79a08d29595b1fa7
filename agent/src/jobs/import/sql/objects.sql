-- The copied objects that have an owner. `kind` is their keyword in ALTER, and `acl` is null if they have no privileges.
select it.*, (pg_catalog.pg_identify_object(class, oid, 0)).identity collate "C" as name, refobjid is null as is_own
from (
  select tableoid, oid, oid, 'schema', nspowner, coalesce(nspacl, pg_catalog.acldefault('n', nspowner))
  from pg_catalog.pg_namespace
  union all select tableoid, oid, relnamespace, case relkind when 'S' then 'sequence' else 'table' end, relowner,
      coalesce(relacl, pg_catalog.acldefault(case relkind when 'S' then 's' else 'r' end::"char", relowner))
    from pg_catalog.pg_class where relkind not in ('i', 'I', 'c')
  union all select tableoid, oid, pronamespace, 'routine', proowner, coalesce(proacl, pg_catalog.acldefault('f', proowner))
    from pg_catalog.pg_proc
  union all select tableoid, oid, typnamespace, 'type', typowner, coalesce(typacl, pg_catalog.acldefault('T', typowner))
    from pg_catalog.pg_type
  union all select tableoid, oid, oprnamespace, 'operator', oprowner, null from pg_catalog.pg_operator where oprcode <> 0
  union all select tableoid, oid, opfnamespace, 'operator family', opfowner, null from pg_catalog.pg_opfamily
  union all select tableoid, oid, collnamespace, 'collation', collowner, null from pg_catalog.pg_collation
  union all select tableoid, oid, connamespace, 'conversion', conowner, null from pg_catalog.pg_conversion
  union all select tableoid, oid, stxnamespace, 'statistics', stxowner, null from pg_catalog.pg_statistic_ext
  union all select tableoid, oid, cfgnamespace, 'text search configuration', cfgowner, null from pg_catalog.pg_ts_config
  union all select tableoid, oid, dictnamespace, 'text search dictionary', dictowner, null from pg_catalog.pg_ts_dict
) it (class, oid, place, kind, owner, acl)
  left join pg_catalog.pg_depend on (classid, objid, deptype) = (class, oid, 'e')
where place in (select oid from (:schemas) place)
  and (refobjid is null or refobjid in (select oid from (:extensions) extension))
  -- Array types, row types and constructors are parts of other objects.
  and (kind in ('table', 'sequence') or not exists (select from pg_catalog.pg_depend
    where (classid, objid, deptype) = (class, oid, 'i')))
