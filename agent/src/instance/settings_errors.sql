-- The errors in the files of a server, which would report their digest although it has ignored a value. Values that await a
-- restart are no errors, and neither are rules for TLS in a server without it.
select concat_ws(': ', name, error) from pg_file_settings file
where error is not null and sourcefile is not null
  and not exists (select from pg_settings where name = file.name and context = 'postmaster')
union all
select 'pgHba: ' || error from pg_hba_file_rules where error not like 'hostssl record cannot match%'
