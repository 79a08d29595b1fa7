-- Ends the sessions that came over the network. Those of poolers and backups use a socket.
select pg_catalog.count(pg_catalog.pg_terminate_backend(pid))
from pg_catalog.pg_stat_activity
where backend_type operator(pg_catalog.=) 'client backend' and client_addr is not null
