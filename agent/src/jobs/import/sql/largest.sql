-- Prints the largest of the tables in `found`, if they have more than `most_bytes` in all.
select (pg_catalog.array_agg(name order by bytes desc))[1] from pg_catalog.json_to_recordset(:'found') as (name text, bytes int8)
having pg_catalog.sum(bytes) > :most_bytes
