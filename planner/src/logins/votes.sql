-- Corrects the position with which a standby votes. Poolers of Multigres v0.1.0 call these functions without a schema, and
-- their role finds them before those of PostgreSQL. Writes nothing if they are there.
declare
  wanted record;
begin
  for wanted in select * from (values
    -- After a restart, PostgreSQL reports the beginning of a segment until it streams again.
    ('pg_last_wal_receive_lsn', $body$begin
      return greatest(pg_catalog.pg_last_wal_receive_lsn(), pg_catalog.pg_last_wal_replay_lsn());
    end$body$),
    -- Before a vote, a pooler repeats this query until it gets three equal answers, which a stalled replay would give too.
    -- The standby would then vote with an outdated rule. A new shard has no commits to lose.
    ('pg_last_wal_replay_lsn', $body$begin
      if pg_catalog.current_query() = 'SELECT pg_last_wal_replay_lsn(), pg_is_wal_replay_paused()' then
        if exists (select from multigres.current_rule where coordinator_term > 0) and not (:has_replayed) then
          return '0/0'::pg_catalog.pg_lsn + pg_catalog.floor(extract(epoch from pg_catalog.clock_timestamp()) * 1000);
        end if;
      end if;
      return pg_catalog.pg_last_wal_replay_lsn();
    end$body$)
  ) as functions (name, body) loop
    continue when exists (
      select from pg_catalog.pg_proc
      where pronamespace = pg_catalog.to_regnamespace('multigres') and proname = wanted.name and prosrc = wanted.body);
    execute pg_catalog.format(
      'create or replace function multigres.%I() returns pg_lsn language plpgsql as %L', wanted.name, wanted.body);
  end loop;
end
