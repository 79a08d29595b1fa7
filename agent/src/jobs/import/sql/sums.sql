-- Prints the number of rows of each table in `found`, and a sum of their hashes. Runs in a transaction.
select pg_catalog.format('select %L, '
    'pg_catalog.sum(pg_catalog.hashtextextended(pg_catalog.encode(pg_catalog.lo_get(%s, at, 1048576), ''hex''), at)) '
    'from pg_catalog.lo_open(%2$s, 262144) file, '
    'pg_catalog.generate_series(0, pg_catalog.lo_lseek64(file, 0, 2) + pg_catalog.lo_close(file), 1048576) at where %s',
  'large object ' || oid, oid, :'checksums')
from pg_catalog.pg_largeobject_metadata \gexec
-- Each query locks all indexes of its table. The rollback frees the lock table, which the source shares with its clients.
savepoint unlocked;
select (:set_path), pg_catalog.format('select %L, pg_catalog.count(*), %s from only %s', pg_catalog.translate(name, E'\n', ' '),
    case when :checksums then pg_catalog.format('pg_catalog.sum(pg_catalog.hashint4extended(0, %s))', hash) else 'null' end,
      name::pg_catalog.regclass),
  'rollback to unlocked'
from pg_catalog.json_to_recordset(:'found') as (name text, columns json), lateral (
  select pg_catalog.concat_ws(' # ', '0::pg_catalog.int8',
    pg_catalog.string_agg(pg_catalog.format('coalesce(' || direct || ', 0)', field, ordinality), ' # ')
      filter (where direct is not null),
    case when :converts then 'pg_catalog.hash_array_extended(array[pg_catalog.convert_to(' else 'pg_catalog.hashtextextended(' end
      || 'row (' || pg_catalog.string_agg(pg_catalog.quote_ident(field), ', ') filter (where direct is null)
        || ')::pg_catalog.text'
      || case when :converts then pg_catalog.format(', %L)], 0)', :'charset') else ' collate pg_catalog."C", 0)' end)
  from rows from (pg_catalog.json_to_recordset(columns) as (field text, type oid)) with ordinality,
    -- Common types are hashed without the detour through text, together with the position of their column.
    lateral (select case
      when type = any ('{int2,int4,bool}'::pg_catalog.regtype[]) then 'pg_catalog.hashint4extended(%I::pg_catalog.int4, %s)'
      when type = 'int8'::pg_catalog.regtype then 'pg_catalog.hashint4extended(-%2$s, %1$I)'
      when type = any ('{date,timestamp,timestamptz,uuid,bytea}'::pg_catalog.regtype[])
        then 'pg_catalog.hash_array_extended(array[%I], %s)'
      when type = any ('{text,varchar}'::pg_catalog.regtype[]) and not :converts
        then 'pg_catalog.hashtextextended(%I collate pg_catalog."C", %s)'
    end) way (direct)
) hashes (hash) \gexec
select 'end';
