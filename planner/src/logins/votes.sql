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
    -- Before a vote, a pooler repeats this query until it gets three equal answers or an error.
    ('pg_last_wal_replay_lsn', $body$begin
      if pg_catalog.current_query() is distinct from 'SELECT pg_last_wal_replay_lsn(), pg_is_wal_replay_paused()' then
        null;
      elsif not exists (select from multigres.current_rule where coordinator_term > 0) then
        -- A new shard has no commits to lose.
        null;
      elsif (:is_new_copy) and not exists (
        select from pg_catalog.pg_stat_file('../may-vote', true) where size > 0 and pg_catalog.now() - modification < '10 s'
      ) then
        raise 'a new copy votes only if the operator asks it to';
      elsif not (:has_replayed) then
        -- A stalled replay would give equal answers, and a vote with an outdated rule. A long wait would let the elections
        -- of several orchestrators overlap. The pooler has reloaded the configuration to end its stream.
        if pg_catalog.now() - pg_catalog.pg_conf_load_time() > '0.5 s' and not exists (
          select from pg_catalog.pg_stat_activity where wait_event in ('RecoveryRetrieveRetryInterval', 'RestoreCommand')
        ) then
          raise ':still_replaying';
        end if;
        return '0/0'::pg_catalog.pg_lsn + pg_catalog.floor(extract(epoch from pg_catalog.clock_timestamp()) * 1000);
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
