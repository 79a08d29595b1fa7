# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source, and the task sets $slot.
# The fence of the source. A client can override `default_transaction_read_only`, so each table also gets a trigger.
#
# Every writer passes this gate: it shares an advisory lock until its transaction ends, and fails if the sequence `state` is 2.
# So whoever holds that lock alone knows that no write is under way. No snapshot hides a change of a sequence.

GATE='1836411252, 1'

# Query that is true if the fence is built. Another role could create a schema with its name, and let this one run its code.
IS_BUILT="select exists (select from pg_catalog.pg_namespace where nspname = :'slot'
    and pg_catalog.pg_get_userbyid(nspowner) = current_user)"

# Builds the open gate. Each table is locked on its own and only briefly, so that no client waits long.
build_fence() {
    [ "$(at_source --command="$MAY_FENCE")" = t ] ||
        refuse 'the user may not fence the source; make it the owner of the database, and grant it pg_signal_backend'
    at_source <<SQL
select 'create schema $slot' where not ($IS_BUILT) \\gexec
create sequence if not exists $slot.state;
create or replace function $slot.gate() returns trigger language plpgsql security definer set search_path = pg_catalog, pg_temp as \$\$
begin
    perform pg_catalog.pg_advisory_xact_lock_shared($GATE);
    if (select last_value from $slot.state) = 2 then
        raise read_only_sql_transaction using message = 'this database is read-only, because its copy has taken over';
    end if;
    return null;
end
\$\$;
SQL
    patiently <<'SQL'
select pg_catalog.format('create trigger %1$I before insert or update or delete or truncate on %2$s execute function %1$I.gate(); '
    'alter table only %2$s enable always trigger %1$I', :'slot', name)
from (:relations) it
where relkind in ('r', 'p') and (is_own or pg_catalog.pg_has_role(relowner, 'usage'))
    and not exists (select from pg_catalog.pg_trigger where tgrelid = it.oid and tgname = :'slot') \gexec
SQL
}

# Runs the input in the source, again and again while long transactions keep their locks.
patiently() {
    statements=$(cat)
    for _ in $(seq 20); do
        ! at_source --command="set lock_timeout = '2s'" --file=- <<SQL || return 0
$statements
SQL
        sleep 3
    done
    return 1
}

# Ends the sessions of clients. The poolers of Multigres keep their idle ones, or it could take the primary for dead.
END_SESSIONS="select pg_catalog.count(pg_catalog.pg_terminate_backend(pid)) from pg_catalog.pg_stat_activity
    join pg_catalog.pg_roles on pg_roles.oid = usesysid
    where datname = pg_catalog.current_database() and pid <> pg_catalog.pg_backend_pid()
    and not exists (select from pg_catalog.pg_replication_slots where active_pid = pid)
    and (not rolsuper or pg_catalog.current_setting('is_superuser')::pg_catalog.bool
        and (pg_catalog.to_regnamespace('multigres') is null or xact_start is not null))"

# After this, no write can commit.
close_fence() {
    note '' "The source may be read-only. If the cutover cannot end, remove importFrom and run there: $(how_to_lift)"
    at_source >/dev/null <<SQL
set lock_timeout = '10s';
select pg_catalog.setval('$slot.state', 2);
-- The poolers of Multigres must still record heartbeats and elections.
select pg_catalog.format('alter role current_user in database %I set default_transaction_read_only = off',
    pg_catalog.current_database())
where pg_catalog.to_regnamespace('multigres') is not null \\gexec
select pg_catalog.format('alter database %I set default_transaction_read_only = on', pg_catalog.current_database()) \\gexec
$END_SESSIONS;
select pg_catalog.pg_advisory_xact_lock($GATE);
SQL
}

# Lets clients write again. Those that connected in the meantime have a read-only session.
open_fence() {
    at_source >/dev/null <<SQL
select ($IS_BUILT) and pg_catalog.to_regclass('$slot.state') is not null as is_built \\gset
\\if :is_built
select last_value = 2 as is_closed from $slot.state \\gset
\\if :is_closed
select pg_catalog.format('alter database %I reset default_transaction_read_only', pg_catalog.current_database()) \\gexec
$END_SESSIONS;
select pg_catalog.setval('$slot.state', 1);
\\endif
\\endif
SQL
}

remove_fence() {
    is_built=$(line "$IS_BUILT" | at_source) || return 1
    [ "$is_built" = t ] || return 0
    open_fence || return 1
    patiently <<'SQL'
select pg_catalog.format('drop trigger %I on %s', tgname, tgrelid::pg_catalog.regclass) from pg_catalog.pg_trigger
    where tgname = :'slot' \gexec
drop schema :"slot" cascade;
SQL
}

# Prints the statements with which a person removes the fence.
how_to_lift() {
    line "SET default_transaction_read_only = off; DROP SCHEMA $slot CASCADE;" \
        "ALTER DATABASE \"$(line "$database" | sed 's/"/""/g')\" RESET default_transaction_read_only;"
}
