-- Lets clients write again. Those that connected in the meantime have a read-only session.
select :is_built and pg_catalog.to_regclass('$SLOT.state') is not null as has_state \gset
\if :has_state
select last_value = 2 as is_closed from $SLOT.state \gset
\if :is_closed
select pg_catalog.format('alter database %I reset default_transaction_read_only', pg_catalog.current_database()) \gexec
:end_sessions;
select pg_catalog.setval('$SLOT.state', 1);
\endif
\endif
