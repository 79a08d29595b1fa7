-- Gives the subscription the string `connection`, if it exists and has another.
select pg_catalog.format('alter subscription %I connection %L', subname, :'connection') from pg_catalog.pg_subscription
where subname = :'slot' and subconninfo <> :'connection' \gexec
