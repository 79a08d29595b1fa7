-- Prints a value that changes with each column of a published table.
select pg_catalog.sum(pg_attribute.xmin::pg_catalog.text::pg_catalog.int8)
from pg_catalog.pg_attribute join pg_catalog.pg_class it on it.oid = attrelid where :is_published
