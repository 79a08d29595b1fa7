-- Lets all subscriptions commit synchronously. Unlike `ALTER SUBSCRIPTION`, this reaches those of all databases. Their workers
-- notice it at once, also while no standby confirms this commit.
set local synchronous_commit = local;
update pg_catalog.pg_subscription set subsynccommit = 'on'
where pg_catalog.lower(subsynccommit) in ('off', 'false', 'no', '0', 'local')
