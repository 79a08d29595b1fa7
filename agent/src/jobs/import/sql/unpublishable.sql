-- The tables whose changes a subscription could not apply, or whose publication would make statements fail in the source.
with recursive incomparable (oid) as (
  select oid from pg_catalog.pg_type it where typtype = 'b' and typcategory <> 'A' and not exists (
    select from pg_catalog.pg_opclass join pg_catalog.pg_am on pg_am.oid = opcmethod
    where opcdefault and amname in ('btree', 'hash') and (opcintype = it.oid or exists (
      select from pg_catalog.pg_cast where (castsource, casttarget, castmethod, castcontext) = (it.oid, opcintype, 'b', 'i'))))
  union
  select whole from incomparable join (
    select oid, greatest(typbasetype, typelem) from pg_catalog.pg_type
    union all select reltype, atttypid from pg_catalog.pg_attribute join pg_catalog.pg_class on pg_class.oid = attrelid
      where attnum > 0
  ) parts (whole, part) on part = incomparable.oid
)
select it.oid, name, reason from (:relations) it
  left join pg_catalog.pg_index on indrelid = it.oid and indisvalid and indimmediate
    and case relreplident when 'i' then indisreplident when 'n' then false else indisprimary end,
  lateral (select array(select attnum from pg_catalog.pg_attribute where attrelid = it.oid and attgenerated <> ''
    and not attisdropped))
    columns (generated),
  lateral (select case
    when not is_own then 'of an extension'
    when relpersistence = 'u' then 'unlogged'
    when indexrelid is null and relreplident <> 'f' then 'no replica identity'
    when generated && indkey::pg_catalog.int2[]
      or relreplident = 'f' and generated <> '{}' and pg_catalog.current_setting('server_version_num')::pg_catalog.int4 >= 180000
      then 'generated column in the replica identity'
    when indexrelid is null and reltype in (select oid from incomparable) then 'type without equality in the replica identity'
  end) verdict (reason)
where relkind = 'r' and reason is not null
