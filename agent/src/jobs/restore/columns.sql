-- Returns a line for each relation of the schema of Multigres, with its columns.
select relname || ': ' || string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' order by attnum)
from pg_class join pg_attribute on attrelid = pg_class.oid and attnum > 0 and not attisdropped
where relnamespace = to_regnamespace('multigres') and relkind not in ('i', 'S')
group by relname order by relname
