-- The rows of all tables, views and sequences. It shares nothing with the proof of an import.
set time zone 0; set datestyle = 'ISO'; set search_path = public; set statement_timeout = 0; set extra_float_digits = 3;
select format('select %L, count(*), md5(string_agg(it::text, '','' order by it::text collate "C")) from (select %s from %1$s) it',
  oid::regclass, case relkind when 'S' then 'last_value, is_called' else '*' end)
from pg_class where oid >= 16384 and relkind in ('r', 'v', 'm', 'S') and relispopulated
  and relnamespace::regnamespace::text !~ '^("Platform|multigres)'
order by oid::regclass::text collate "C" \gexec
select oid, md5(lo_get(oid)) from pg_largeobject_metadata order by oid;
