-- The columns, constraints and indexes of the tables of Multigres.
with tables as (select oid, relname from pg_class where relnamespace = 'multigres'::regnamespace and relkind = 'r')
select concat_ws(' ', relname, attnum, attname, format_type(atttypid, atttypmod), attnotnull, pg_get_expr(adbin, adrelid))
from tables join pg_attribute on attrelid = tables.oid and attnum > 0 left join pg_attrdef on (adrelid, adnum) = (attrelid, attnum)
union all select relname || ' ' || pg_get_constraintdef(it.oid) from tables join pg_constraint it on conrelid = tables.oid
union all select pg_get_indexdef(indexrelid) from tables join pg_index on indrelid = tables.oid
order by 1
