-- Prints what pg_dump must leave out: the excluded schemas, and the rows of extensions. Quotes turn off its wildcards.
select pg_catalog.format('schema="%s"', pg_catalog.replace(name, '"', '""'))
from pg_catalog.jsonb_array_elements_text(:'request'::pg_catalog.jsonb #> '{exclude,schemas}') it (name)
union all
select 'table-data=' || oid::pg_catalog.regclass from pg_catalog.pg_class where oid in (select pg_catalog.unnest(extconfig)
  from pg_catalog.pg_extension);
