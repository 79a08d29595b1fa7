-- Prints the schemas of the extensions in `found` as a search path, escaped for the options of a session.
select pg_catalog.regexp_replace(pg_catalog.string_agg(pg_catalog.quote_ident(nspname), ','), '[\s\\]', '\\\&', 'g')
from pg_catalog.json_to_recordset(:'found') as (nspname text)
