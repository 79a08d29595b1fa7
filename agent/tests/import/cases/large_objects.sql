-- Logical refuses: Large objects
select lo_from_bytea(77, 'large'), lo_create(78);
alter large object 77 owner to app;
-- probe
select set_config('role', case current_database() when 'users_db' then 'multigres_read_write' else 'app' end, false) is null;
select lo_get(77);
