# shellcheck shell=sh
# shellcheck disable=SC2034,SC2153 # The other parts of the script use its variables, and the Job sets $DATABASE.
# Sessions of an import at both ends, and its record in the new database (`planner/src/import.rs`).
#
# Passwords are only in files in memory and in the environment. Values from the source reach the target as variables of
# psql, never as statements. The file `sql/name.sql` is in the variable $SQL_NAME.

STATE=/data/import
SECRET=/var/run/secrets/source
# The files with which this pod, and the subscription in the target's primary, log in to the source.
OWN_PASSWORD=/dev/shm/own.pgpass
PLACED=/dev/shm/source
# Both ends give up a connection to a dead node after half a minute.
TIMEOUTS='connect_timeout=10 keepalives_idle=10 keepalives_interval=5 keepalives_count=4'
# Settings that a database may have changed, and on which the text of values and names depends.
OPTIONS='-c quote_all_identifiers=off -c lc_monetary=C -c array_nulls=on -c xmloption=content -c jit=off'
# Largest total size of the tables that are copied behind the fence. It bounds the time without writes.
MOST_BYTES=16777216
# A condition that is true unless the object `it` belongs to an extension, or is part of another object.
IS_OWN="not exists (select from pg_catalog.pg_depend where (classid, objid, objsubid) = (it.tableoid, it.oid, 0)
    and deptype in ('e', 'i')
    and refclassid <> 'pg_class'::pg_catalog.regclass)"
IS_PUBLISHED="it.oid in (select prrelid from pg_catalog.pg_publication_rel join pg_catalog.pg_publication on pg_publication.oid = prpubid
    where pubname = :'slot')"
snapshot='' version='' profile='{}' keeps_rights=false checksums=${CHECKSUMS:-true}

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

# Runs psql with the arguments. Its statements can use these variables, some of which are queries.
session() {
    psql --no-psqlrc --no-password --quiet --tuples-only --no-align --set=ON_ERROR_STOP=1 \
        --set=slot="${slot:-}" --set=request="$REQUEST" --set=roles="$ROLES" --set=converts="$CONVERTS" --set=profile="$profile" \
        --set=keeps_rights="$keeps_rights" --set=checksums="$checksums" --set=is_own="$IS_OWN" --set=is_published="$IS_PUBLISHED" \
        --set=schemas="$SQL_SCHEMAS" --set=extensions="$SQL_EXTENSIONS" --set=relations="$SQL_RELATIONS" \
        --set=objects="$SQL_OBJECTS" --set=rights="$SQL_RIGHTS" --set=settings="$SQL_SETTINGS" --set=set_path="$SQL_SET_PATH" \
        --set=unpublishable="$SQL_UNPUBLISHABLE" --set=locale="$SQL_LOCALE" "$@"
}

# Prints the options that turn off the timeouts of the source.
no_timeouts() {
    printf ' -c %s_timeout=0' statement lock idle_in_transaction_session
    [ "${version:-0}" -lt 140000 ] || printf ' -c idle_session_timeout=0'
    [ "${version:-0}" -lt 170000 ] || printf ' -c transaction_timeout=0'
}

# Runs a command with the settings for the source, where the user need not be a superuser.
in_source() {
    PGOPTIONS="-c search_path=pg_catalog,pg_temp -c role=none -c standard_conforming_strings=on -c row_security=off \
$OPTIONS $(no_timeouts) -c client_min_messages=warning \
-c default_transaction_isolation=read\\ committed -c default_transaction_read_only=$([ "$METHOD" = Dump ] && echo on || echo off)" \
        "$@"
}

at_source() {
    PGCLIENTENCODING=UTF8 in_source session --dbname="$source" ${snapshot:+"--set=snapshot=$snapshot"} "$@"
}

TARGET="host=$TARGET_HOSTS target_session_attrs=primary dbname=$DATABASE $TIMEOUTS"

# Runs a command with the password and the settings of the target's superuser.
in_target() {
    PGPASSWORD=$(tr -d '\r\n' <"$POSTGRES_PASSWORD_FILE") \
    PGOPTIONS="$PGOPTIONS $OPTIONS -c synchronous_commit=${commit:-on} -c log_statement=none -c client_min_messages=warning" "$@"
}

at_target() {
    in_target session --dbname="$TARGET user=postgres" "$@"
}

# Writes the JSON that the query $2 returns in the source into the file $1. Further arguments are for psql.
ask() {
    answer=$STATE/$1 query=$2
    shift 2
    line "$SQL_PRELUDE select coalesce(($query), '[]')" | at_source "$@" >"$answer"
}

# Prints the beginning of a script whose variable `found` has the file $1.
given() {
    line "$SQL_PRELUDE\\set found \`cat $STATE/$1\`"
}

# Runs the statements $3 at the end $1, given the file $2. Further arguments are for psql.
tell() {
    receiver=at_$1 script="$(given "$2")
$3"
    shift 3
    line "$script" | "$receiver" "$@"
}

read_profile() {
    profile=$(line "$SQL_PROFILE" | at_source --set=hosts="${SOURCE_HOSTS:-}")
}

# Lets the scripts with the prelude see the source as it is now, until `drop_snapshot` or the end of this process.
take_snapshot() {
    rm -f "$STATE/holder.in" "$STATE/holder.out"
    mkfifo "$STATE/holder.in" "$STATE/holder.out"
    (exec <"$STATE/holder.in" >"$STATE/holder.out" 2>"$STATE/holder.log" && at_source) &
    exec 4>"$STATE/holder.in"
    line 'begin isolation level repeatable read; select pg_export_snapshot();' >&4
    read -r snapshot <"$STATE/holder.out" || fail "the source gives no snapshot: $(last_error "$STATE/holder.log")"
}

drop_snapshot() {
    exec 4>&-
    snapshot=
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
