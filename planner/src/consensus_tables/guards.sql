-- Keeps superusers, and the dumps that they restore, from changing the tables of Multigres. Writes nothing if it does.
declare
  -- Restores and single instances prepare the data while no client can connect.
  is_maintenance constant text := $$pg_catalog.current_setting('listen_addresses') = ''
    or pg_catalog.current_setting('multigres.maintenance', true) = 'on' and pg_catalog.current_setting('is_superuser') = 'on'$$;
  refusal constant text := $$'schema multigres belongs to Multigres, and is left as it is'
    using hint = 'Restore an old dump with --exclude-schema=multigres, or ignore this message.'$$;
  wanted record;
begin
  if pg_catalog.to_regnamespace('multigres') is null then
    return;
  end if;
  for wanted in select name, result, pg_catalog.replace(pg_catalog.replace(body, ':is_maintenance', is_maintenance), ':refusal',
    refusal) as body
  from (values
    -- Rows are skipped, so that a dump of data and a subscription go on. A pooler without its own role binds parameters.
    ('guard_rows', 'trigger', $body$begin
      if :is_maintenance or session_user = 'postgres' and pg_catalog.strpos(pg_catalog.current_query(), '$1') > 0 then
        return case tg_op when 'DELETE' then old else new end;
      elsif tg_op = 'TRUNCATE' then
        raise :refusal;
      elsif pg_catalog.current_query() is not null then
        raise warning :refusal;
      end if;
      return null;
    end$body$),
    ('guard_definitions', 'event_trigger', $body$
    declare
      is_touched boolean;
    begin
      if pg_catalog.current_setting('is_superuser') = 'off' or :is_maintenance then
        return;
      elsif tg_event = 'ddl_command_start' then
        is_touched := pg_catalog.current_query() ~* '(drop|alter)\s+extension\s[^;]*\mplpgsql\M';
      elsif tg_event = 'sql_drop' then
        is_touched := exists (select from pg_catalog.pg_event_trigger_dropped_objects() where address_names[1] = 'multigres'
          and object_type in ('trigger', 'table constraint', 'index', 'default value'));
      elsif tg_tag not in ('CREATE FUNCTION', 'CREATE OPERATOR', 'COMMENT', 'GRANT', 'REVOKE', 'REINDEX') then
        is_touched := exists (select from pg_catalog.pg_event_trigger_ddl_commands() it
          where schema_name = 'multigres' or object_identity ~ ' on multigres\.' or exists (
            select from pg_catalog.pg_depend join pg_catalog.pg_extension on pg_extension.oid = refobjid and extname = 'plpgsql'
            where (classid, objid, deptype) = (it.classid, it.objid, 'e')));
      end if;
      if is_touched then
        raise :refusal;
      end if;
    end$body$)
  ) functions (name, result, body) loop
    continue when exists (select from pg_catalog.pg_proc where oid = pg_catalog.to_regproc('multigres.' || wanted.name)
      and prosrc = wanted.body);
    execute pg_catalog.format('create or replace function multigres.%I() returns %s language plpgsql '
      'set search_path = pg_catalog, pg_temp as %L', wanted.name, wanted.result, wanted.body);
  end loop;
  for wanted in
    select pg_catalog.to_regclass('multigres.' || it) as relation, name, events, unit
    from pg_catalog.unnest(:names) it, (values
      ('guard_rows', 'insert or update or delete', 'row'), ('guard_all_rows', 'truncate', 'statement')
    ) triggers (name, events, unit)
  loop
    continue when wanted.relation is null
      or exists (select from pg_catalog.pg_trigger where (tgrelid, tgname, tgenabled) = (wanted.relation, wanted.name, 'A'));
    execute pg_catalog.format('create or replace trigger %1$I before %2$s on %3$s for each %4$s '
      'when (session_user <> ''multigres_pooler'') execute function multigres.guard_rows(); '
      'alter table %3$s enable always trigger %1$I',
      wanted.name, wanted.events, wanted.relation, wanted.unit);
  end loop;
  for wanted in select 'multigres_' || event as name, * from (values
    ('ddl_command_start', $$when tag in ('ALTER EXTENSION', 'DROP EXTENSION')$$), ('ddl_command_end', ''), ('sql_drop', '')
  ) events (event, filter) loop
    if not exists (select from pg_catalog.pg_event_trigger where evtname = wanted.name) then
      execute pg_catalog.format('create event trigger %I on %s %s execute function multigres.guard_definitions()',
        wanted.name, wanted.event, wanted.filter);
    end if;
    if exists (select from pg_catalog.pg_event_trigger where evtname = wanted.name and evtenabled <> 'A') then
      execute pg_catalog.format('alter event trigger %I enable always', wanted.name);
    end if;
  end loop;
end
