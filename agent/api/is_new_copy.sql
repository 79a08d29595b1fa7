-- True for a copy of a backup that has not caught up with a primary yet. Its former volume may have acknowledged commits that
-- it lacks. The agent writes the file, and the pooler of a primary writes a heartbeat each second.
select pg_catalog.pg_is_in_recovery() and modification is not null
  and not exists (select from multigres.heartbeat where pg_catalog.to_timestamp(ts / 1e9) > modification)
from pg_catalog.pg_stat_file('../copied', true)
