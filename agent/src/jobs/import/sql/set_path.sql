-- The clause that sets the search path on which the source's functions may rely. Statements under it need qualified names.
select pg_catalog.concat_ws(', ', 'set search_path = pg_catalog', pg_catalog.string_agg(pg_catalog.quote_ident(name), ', '),
  'pg_temp')
from pg_catalog.jsonb_array_elements_text(:'profile'::pg_catalog.jsonb -> 'path') path (name)
