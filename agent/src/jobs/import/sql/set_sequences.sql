-- Gives the sequences the states in `found`.
select pg_catalog.setval(name::pg_catalog.regclass, value, used)
from pg_catalog.json_to_recordset(:'found') as (name text, value int8, used bool) where pg_catalog.to_regclass(name) is not null
