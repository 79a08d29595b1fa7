-- Describes the tables of the source that meet the condition `which`, as JSON. A standby cannot read unlogged ones.
select pg_catalog.json_agg(pg_catalog.json_build_object('name', name, 'bytes', pg_catalog.pg_table_size(oid), 'columns', array(
    select pg_catalog.json_build_object('field', attname, 'type', atttypid::pg_catalog.int8, 'is_generated', attgenerated <> '')
    from pg_catalog.pg_attribute where attrelid = it.oid and attnum > 0 and not attisdropped and attgenerated <> 'v'
      order by attnum))
  order by oid)
from (:relations) it where relkind = 'r' and :which and (relpersistence <> 'u' or not pg_catalog.pg_is_in_recovery())
