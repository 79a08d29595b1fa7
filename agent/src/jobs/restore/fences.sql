-- Returns the statements that lift the fence of each import or upgrade that was copying the source.
select format('drop schema %I cascade; alter database %I reset default_transaction_read_only', nspname, current_database())
from pg_namespace
where nspname ~ '^multigres_import_' and to_regclass(format('%I.state', nspname)) is not null
