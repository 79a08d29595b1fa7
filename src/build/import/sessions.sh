# shellcheck shell=sh
# shellcheck disable=SC2034,SC2153 # The other parts of the script use its variables, and the Job sets $DATABASE.
# Sessions of an import at both ends, and its record in the new database (`planner/src/import.rs`).
#
# Passwords are only in files in memory and in the environment. Values from the source reach the target as variables of
# psql, never as statements.

STATE=/data/import
SECRET=/var/run/secrets/source
# The files with which this pod, and the subscription in the target's primary, log in to the source.
OWN_PASSWORD=/dev/shm/own.pgpass
PLACED=/dev/shm/source
# Both ends give up a connection to a dead node after half a minute.
TIMEOUTS='connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=4'
# The schemas that are not copied, as a pattern for SQL.
FOREIGN='^(pg_|multigres_import_|(information_schema|multigres|multigres_shard)$)'
# A condition that is true unless the object `it` belongs to an extension, or is part of another object.
IS_OWN="not exists (select from pg_catalog.pg_depend where (classid, objid, objsubid) = (it.tableoid, it.oid, 0)
    and deptype in ('e', 'i')
    and refclassid <> 'pg_class'::pg_catalog.regclass)"
RELATIONS="select it.oid, pg_catalog.format('%I.%I', nspname, relname) as name, relkind, relnamespace, relowner, relpersistence,
    relreplident, relispopulated from pg_catalog.pg_class it join pg_catalog.pg_namespace on pg_namespace.oid = relnamespace
    where nspname !~ '$FOREIGN' and $IS_OWN"

# Prints the first of these keys that the source's Secret has.
key() {
    for name; do
        if [ -s "$SECRET/$name" ]; then
            cat "$SECRET/$name"
            return
        fi
    done
}

# Prints a value as it must stand in a connection string.
quoted() {
    line "'$(line "$1" | sed "s/[\\\\']/\\\\&/g")'"
}

# Reads the source's Secret, whose password may have changed. Sets $address, to which callers add hosts and files.
read_source() {
    hosts=${SOURCE_HOSTS:-$(key host)} user=${SOURCE_USER:-$(key username user)}
    database=${SOURCE_DATABASE:-$(key dbname database)} port=$(key port) sslmode=$(key sslmode)
    [ ! -s "$SECRET/ca.crt" ] || : "${sslmode:=verify-full}"
    address="user=$(quoted "$user") dbname=$(quoted "$database") port=$(quoted "${port:-5432}")"
    address="$address sslmode=$(quoted "${sslmode:-prefer}") $TIMEOUTS"
    case $hosts in
    *,*) primary="host=$(quoted "$hosts") target_session_attrs=primary" ;;
    *) primary="host=$(quoted "${hosts:-/absent}")" ;;
    esac
    files="passfile=$OWN_PASSWORD"
    [ ! -s "$SECRET/ca.crt" ] || files="$files sslrootcert=$SECRET/ca.crt"
    source="$address $primary $files"
    (umask 077 && line "*:*:*:*:$(key password | tr -d '\r\n' | sed 's/[\\:]/\\&/g')" >"$OWN_PASSWORD")
}

# Runs psql with the arguments. Its statements have the variables `slot` and `relations`.
session() {
    psql --no-psqlrc --no-password --quiet --tuples-only --no-align --set=ON_ERROR_STOP=1 \
        --set=slot="${slot:-}" --set=relations="$RELATIONS" "$@"
}

# Runs a command with the settings for the source, where the user need not be a superuser.
in_source() {
    PGOPTIONS="-c search_path=pg_catalog,pg_temp -c role=none -c standard_conforming_strings=on -c row_security=off \
-c statement_timeout=0 -c lock_timeout=0 -c idle_in_transaction_session_timeout=0 -c client_min_messages=warning \
-c default_transaction_isolation=read\\ committed -c default_transaction_read_only=$([ "$METHOD" = Dump ] && echo on || echo off)" \
        "$@"
}

at_source() {
    PGCLIENTENCODING=UTF8 in_source session --dbname="$source" "$@"
}

TARGET="host=$TARGET_HOSTS target_session_attrs=primary dbname=$DATABASE $TIMEOUTS"

at_target() {
    PGPASSWORD=$(tr -d '\r\n' <"$POSTGRES_PASSWORD_FILE") \
    PGOPTIONS="$PGOPTIONS -c synchronous_commit=on -c log_statement=none -c client_min_messages=warning" \
        session --dbname="$TARGET user=postgres" "$@"
}

# Prints the digits of the input.
number() {
    tr -cd 0-9
}

# Prints the timeline of the target. Each new primary has another one.
timeline() {
    at_target --command='select pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)'
}

# Prints a field of the record.
recorded() {
    at_target --set=field="$1" <<'SQL'
select pg_catalog.shobj_description(pg_catalog.to_regrole('multigres_import'), 'pg_authid')::pg_catalog.jsonb ->> :'field'
SQL
}

# Changes fields of the record. $1 has them as JSON, $2 is the remark, and $3 is advice about leftovers in a source. Fails
# if the copy has taken over, except to record the end of that.
note() {
    at_target --set=fields="{$1}" --set=remark="${2:-}" --set=left="${3:-}" <<'SQL'
begin;
select 'create role multigres_import' where pg_catalog.to_regrole('multigres_import') is null \gexec
select case when former ->> 'stage' in ('Finishing', 'Imported', 'Abandoned') and fields ->> 'stage' is distinct from 'Imported'
    then 'do $$ begin raise ''the import has ended''; end $$'
    else pg_catalog.format('comment on role multigres_import is %L', former || fields || pg_catalog.jsonb_build_object(
        'remark', nullif(:'remark', ''), 'leftovers', coalesce(nullif(:'left', ''), former ->> 'leftovers')))
    end
from cast(coalesce(pg_catalog.shobj_description(pg_catalog.to_regrole('multigres_import'), 'pg_authid'), '{}') as jsonb) as former,
    cast(:'fields' as jsonb) as fields \gexec
commit;
SQL
}
