-- Drops the subscription, without a connection to the source.
select pg_catalog.format('alter subscription %I disable', subname),
  pg_catalog.format('alter subscription %I set (slot_name = none)', subname),
  pg_catalog.format('alter subscription %I connection ''host=/absent''', subname),
  pg_catalog.format('drop subscription %I', subname)
from pg_catalog.pg_subscription where subname = :'slot' \gexec
