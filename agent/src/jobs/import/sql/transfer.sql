-- Prints the rows of the tables in `found`, or replaces them by those that follow this script.
select case when :loads then 'begin; set local session_replication_role = replica; ' else '' end || (:set_path),
  case when :loads then pg_catalog.format('delete from only %s', relation) end,
  case when :loads then pg_catalog.format('copy %s %s from stdin (encoding %L)', relation, '(' || list || ')', :'charset')
    else pg_catalog.format('copy (select %s from only %s) to stdout (encoding %L)', list, relation, :'charset') end,
  case when :loads then 'commit' else 'select ''\.''' end
from rows from (pg_catalog.json_to_recordset(:'found') as (name text, columns json)) with ordinality,
  cast(name as regclass) relation,
  lateral (select pg_catalog.string_agg(pg_catalog.quote_ident(field), ', ')
    from pg_catalog.json_to_recordset(columns) as (field text, is_generated bool) where not is_generated) fields (list)
order by ordinality \gexec \quit
