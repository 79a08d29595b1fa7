do $mark$ begin
  if exists (select from pg_catalog.pg_authid where rolname = 'multigres_pooler' and rolsuper) then
    execute pg_catalog.format('copy (select) to %L', pg_catalog.current_setting('data_directory') || '/has_pooler_role');
  end if;
end $mark$
