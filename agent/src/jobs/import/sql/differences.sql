-- The intended differences between the source and its copy, as a JSON array of sentences.
with named (what, name) as (
  select 'Excluded ' || pg_catalog.replace(key, 'eventT', 'event t'), pg_catalog.jsonb_array_elements_text(value)
  from pg_catalog.jsonb_each(:'request'::pg_catalog.jsonb -> 'exclude')
  union select 'Excluded extensions', extname from pg_catalog.pg_extension where oid not in (select oid from (:extensions) it)
  union select 'Extensions in the version of the image', extname from (:extensions) it
    where extversion <> :'versions'::pg_catalog.jsonb ->> extname
  union select 'Materialized views that were refreshed', name from (:relations) it where relkind = 'm' and relispopulated
  union select 'Invalid indexes that are not copied', indexrelid::pg_catalog.regclass::pg_catalog.text
    from (:relations) it join pg_catalog.pg_index on indrelid = it.oid where not indisvalid and relkind <> 'p'
  union select 'Settings that are not copied', name from (:settings) it where role = '' and not :keeps_rights
  union select 'Settings that are not copied', pg_catalog.split_part(entry, '=', 1)
    from pg_catalog.pg_db_role_setting join pg_catalog.pg_database on oid = setdatabase, pg_catalog.unnest(setconfig) entry
    where :keeps_rights and datname = pg_catalog.current_database() and setrole = datdba
      and pg_catalog.pg_get_userbyid(datdba) = 'postgres' and entry <> 'default_transaction_read_only=off'
  union select 'Settings that are not copied', 'default_transaction_read_only' from pg_catalog.pg_db_role_setting
    join pg_catalog.pg_database on oid = setdatabase
    where datname = pg_catalog.current_database() and setrole = 0
      and setconfig::pg_catalog.text ~ 'default_transaction_read_only='
  union select 'Roles that cannot log in, and are no superusers', rolname from pg_catalog.pg_roles
    where :keeps_rights and (rolcanlogin or rolsuper) and rolname !~ '^(postgres$|multigres_)' and rolname
      <> all (pg_catalog.string_to_array(:'roles', ','))
  union select 'Unlogged relations whose data a standby lacks', name from (:relations) it
    where relpersistence = 'u' and pg_catalog.pg_is_in_recovery()
  union select 'Tables whose inherited columns now come first', name
    from (:relations) it join pg_catalog.pg_attribute on attrelid = it.oid and attnum > 0 and not attisdropped
    group by name
    having pg_catalog.min(attnum) filter (where attinhcount = 0) < pg_catalog.max(attnum) filter (where attinhcount > 0)
  union select 'Tables whose inherited checks are now NOT VALID, like those of their parent', name
    from (:relations) it join pg_catalog.pg_inherits on inhrelid = it.oid
      join pg_catalog.pg_constraint own on own.conrelid = it.oid and own.convalidated and not own.conislocal
      join pg_catalog.pg_constraint parent on (parent.conrelid, parent.conname) = (inhparent, own.conname)
    where not parent.convalidated and :'request'::pg_catalog.jsonb ->> 'method' = 'Logical'
  union select 'Publications that are not copied', pubname from pg_catalog.pg_publication where pubname !~ '^multigres_import_'
  union select 'Subscriptions that are not copied', subname from pg_catalog.pg_subscription
    where subdbid = (select oid from pg_catalog.pg_database where datname = pg_catalog.current_database())
  union select 'Tablespaces that are not copied', spcname from (:relations) it
    join pg_catalog.pg_tablespace on pg_tablespace.oid = reltablespace
)
select pg_catalog.json_agg(text order by text) from (
  select pg_catalog.format('%s: %s%s.', what, pg_catalog.array_to_string((pg_catalog.array_agg(name order by name))[1:10], ', '),
    ' and ' || nullif(greatest(pg_catalog.count(*) - 10, 0), 0) || ' more') from named group by what
  union all select 'Owners and grants follow the access of the declared roles.' where not :keeps_rights
  union all select 'Encoding and locale are those of the new database.' where :converts
  union all select 'Rows are compared only by their number.' where not :checksums
) sentences (text)
