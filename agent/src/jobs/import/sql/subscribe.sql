-- The first copy arrives in the encoding of the database, and is read in that of the superuser. The operator resets this later.
select pg_catalog.format('alter role postgres in database %I set client_encoding = %L',
  pg_catalog.current_database(), pg_catalog.getdatabaseencoding()) \gexec
-- The slot waits for all transactions of the source.
set statement_timeout = '10min';
-- By default, a subscription confirms rows that no standby has. A failover would lose them.
create subscription :"slot" connection :'connection' publication :"slot" with (synchronous_commit = on);
