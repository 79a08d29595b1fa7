-- The encoding and locale of the database, in the form of the field `initdb`. That field cannot ask for the builtin provider,
-- whose locales sort like the collation C.
select pg_catalog.jsonb_strip_nulls(pg_catalog.jsonb_build_object('encoding', pg_catalog.pg_encoding_to_char(encoding),
  'locale', case when provider = 'b' then pg_catalog.replace(own, 'PG_UNICODE_FAST', 'C.UTF-8') else datctype end,
  'collation', case when provider = 'b' then 'C' else datcollate end,
  'icuLocale', case when provider = 'i' then own end))
from pg_catalog.pg_database it, pg_catalog.to_jsonb(it) fields,
  lateral (select fields ->> 'datlocprovider', coalesce(fields ->> 'datlocale', fields ->> 'daticulocale')) found (provider, own)
where datname = pg_catalog.current_database()
