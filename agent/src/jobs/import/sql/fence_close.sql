-- Closes the gate, and waits for the writers that have passed it.
set lock_timeout = '10s';
select pg_catalog.setval('$SLOT.state', 2);
-- The poolers of Multigres must still record heartbeats and elections.
select pg_catalog.format('alter role current_user in database %I set default_transaction_read_only = off',
  pg_catalog.current_database())
where pg_catalog.to_regnamespace('multigres') is not null \gexec
select pg_catalog.format('alter database %I set default_transaction_read_only = on', pg_catalog.current_database()) \gexec
:end_sessions;
select pg_catalog.pg_advisory_xact_lock($GATE);
