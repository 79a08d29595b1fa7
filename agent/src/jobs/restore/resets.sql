-- Returns the statements that remove the settings of a recovery, and those with which the source has replicated.
select format('alter system reset %I', name) from pg_settings
where name like 'recovery_target%' or name in ('archive_command', 'archive_mode', 'primary_conninfo', 'primary_slot_name',
  'restore_command', 'synchronous_commit', 'synchronous_standby_names')
