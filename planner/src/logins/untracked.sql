-- Keeps the statements of the poolers and the agent out of pg_stat_statements. Writes nothing if they stay out.
begin
  if not exists (select from pg_catalog.pg_db_role_setting
    where setrole = pg_catalog.to_regrole('multigres_pooler') and 'pg_stat_statements.track=none' = any (setconfig))
  then
    alter role multigres_pooler set pg_stat_statements.track = 'none';
  end if;
end
