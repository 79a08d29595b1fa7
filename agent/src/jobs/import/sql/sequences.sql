-- Prints the state of each sequence in a JSON array. A standby cannot read unlogged ones.
select '[';
select pg_catalog.format('select pg_catalog.json_build_object(''name'', %L, ''value'', last_value, ''used'', is_called)'
  '::pg_catalog.text || '','' from %s', name, name)
from (:relations) it where relkind = 'S' and (relpersistence <> 'u' or not pg_catalog.pg_is_in_recovery()) \gexec
select '{}]';
