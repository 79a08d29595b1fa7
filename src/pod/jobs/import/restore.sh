# shellcheck shell=sh
# shellcheck disable=SC2153,SC2154 # `read_source` and `read_profile` set the variables of the source.
# Dumps the source and restores it: first the schema on trial, and for the method Dump once more with the rows.

# Number of tables that are copied at the same time.
JOBS=4

# Passes on the errors of a client. A statement that they quote ends before its first literal, which may have a password.
without_literals() {
    LC_ALL=C sed -E "/^(pg_dump|pg_restore|psql|ERROR):/ { x; s/.*//; x; b; }
        /^(Command was|CONTEXT|DETAIL|HINT|QUERY):/ { h; s/['\$].*/[hidden]/; b; }
        /^LINE [0-9]+:/ h
        x; /./ { x; d; }; x"
}

# Runs a command, and adds its errors to those for `report`. Fails at once unless PostgreSQL has refused a statement for good.
attempt() {
    ! "$@" 2>"$STATE/said" || return 0
    without_literals <"$STATE/said" >"$STATE/error"
    cat "$STATE/error"
    passing='FATAL:\|connection to server\|closed the connection\|deadlock detected\|conflict with recovery\|read-only transaction'
    if grep -q "$passing" "$STATE/error" || ! grep -q 'ERROR:' "$STATE/error"; then
        fail "$(sed -n 's/.*\(FATAL\|ERROR\|error\): *//p' "$STATE/error" | head -n 1 | grep . ||
            line 'a program has failed without a message')"
    fi
    sed -n '/due to user request/d; s/.*ERROR: *\(.*\)/\1./p; s/^Command was: \(..\{0,100\}\).*/(\1)/p' "$STATE/error" >>"$STATE/errors"
    [ -s "$STATE/errors" ] || fail 'a statement was cancelled'
}

# Refuses if an attempt had errors. A termination message has at most 4096 bytes.
report() {
    [ ! -s "$STATE/errors" ] || refuse "$(uniq "$STATE/errors" | head -c 3000 | tr '\n' ' ')The log of the Job has the details." \
        'Correct the source, or use importFrom.exclude'
}

insist() {
    attempt "$@"
    report
}

# Dumps the source with these further options. Extensions and their tables are copied separately.
dump() {
    rm -rf "$STATE/dump"
    line "$SQL_OMITTED" | at_source >"$STATE/omitted"
    while read -r omitted; do
        set -- "$@" "--exclude-$omitted"
    done <"$STATE/omitted"
    insist in_source pg_dump --no-password --dbname="$source" --format=directory --file="$STATE/dump" --jobs="$JOBS" \
        --compress=1 --no-sync --no-privileges --no-publications --no-subscriptions \
        --exclude-schema='(multigres|multigres_shard|multigres_import_*)' "$@"
}

# Restores the dump as the owner of the database. It contains code of the source's users, so no superuser may run it.
# $1 is set if it has rows. Otherwise, it continues after errors.
restore() {
    pg_restore --list "$STATE/dump" >"$STATE/all"
    sed -n '/^[0-9]*; [0-9]* [0-9]* SCHEMA /p' "$STATE/all" >"$STATE/schemas"
    line "$SQL_SKIPPED" | at_source >"$STATE/skipped"
    LC_ALL=C grep -v -f "$STATE/skipped" "$STATE/all" >"$STATE/rest"
    password=$(head -c 24 /dev/urandom | base64)
    # psql asks for the password twice, and sends only its verifier.
    printf '%s\n' "$password" "$password" |
        at_target --command='\password multigres_import' --command='alter role multigres_import login' 2>"$STATE/error" ||
        fail "$(last_error "$STATE/error")"
    restore_entries schemas
    ask extensions 'select pg_catalog.json_agg(it order by oid) from (:extensions) it'
    attempt create_extensions
    restore_definitions
    suspend_checks
    [ -z "${1:-}" ] || insist load_rows
    # In one run, a NOT VALID check could reach a child table before its rows.
    for section in ${1:+data} post-data; do
        [ -z "${1:-}" ] || report
        restore_entries rest --section="$section" --jobs="$JOBS" ${1:+--exit-on-error}
    done
    at_target --command='alter role multigres_import nologin password null'
    report
    resume_checks
    if [ "$keeps_rights" = true ]; then
        insist tell target rights "$SQL_KEEP_RIGHTS" --output=/dev/null
    else
        grant_access
    fi
}

# Restores the entries that the file $1 lists, with further options.
restore_entries() {
    list=$STATE/$1
    shift
    attempt as_loader --no-owner --no-privileges --no-tablespaces --use-list="$list" "$@" "$STATE/dump"
}

as_loader() {
    PGPASSWORD=$password PGOPTIONS="$OPTIONS -c synchronous_commit=on" \
        pg_restore --no-password --dbname="$TARGET user=multigres_import" --role=multigres_owner "$@"
}

# Some scripts of extensions use the search path with which their session began. Its schemas have nothing of the source yet.
create_extensions() (
    places=$(tell target extensions "select
        pg_catalog.regexp_replace(pg_catalog.string_agg(pg_catalog.quote_ident(nspname), ','), '[\\s\\\\]', '\\\\\\&', 'g')
        from pg_catalog.json_to_recordset(:'found') as (nspname text)") || exit
    PGOPTIONS="$PGOPTIONS -c search_path=$places"
    tell target extensions "$SQL_CREATE_EXTENSIONS"
)

# Restores what precedes the rows, in its order. The superuser takes over for single entries.
restore_definitions() {
    line "$SQL_PRIVILEGED" | at_source >"$STATE/privileged"
    LC_ALL=C grep -n -f "$STATE/privileged" "$STATE/rest" >"$STATE/turns" || [ $? = 1 ]
    first=1
    while IFS=: read -r turn privileged; do
        sed -n "${turn}q; $first,\$p" "$STATE/rest" >"$STATE/part"
        [ ! -s "$STATE/part" ] || restore_entries part --section=pre-data
        line "$privileged" >"$STATE/part"
        attempt in_target pg_restore --no-password --dbname="$TARGET user=postgres" --no-owner --use-list="$STATE/part" "$STATE/dump"
        line "$SQL_DISOWN" | at_target
        first=$((turn + 1))
    done <"$STATE/turns"
    sed -n "$first,\$p" "$STATE/rest" >"$STATE/part"
    restore_entries part --section=pre-data
}

# Without the grants of the source, anybody could call its restricted functions, and nobody could read its large objects.
grant_access() {
    ask routines "$SQL_RESTRICTED"
    tell target routines "$SQL_GRANT_ACCESS"
}

suspend_checks() {
    line "$SQL_PRELUDE$SQL_SUSPEND" | at_target
}

# shellcheck disable=SC2120 # Other parts of the script pass options for psql.
resume_checks() {
    line "$SQL_RESUME" | at_target "$@"
}

# Materialized views are neither dumped nor replicated.
refresh_views() {
    ask views "select pg_catalog.json_agg(name) from (:relations) it where relkind = 'm' and relispopulated"
    insist tell target views "$SQL_REFRESH" --output=/dev/null
}

# Reads the rows of the tables that meet the condition $1, and that neither pg_dump nor the subscription copies.
fetch_rows() {
    ask separate "$SQL_TABLES" --set=which="$1"
    if [ "$METHOD" = Logical ]; then
        large=$(tell target separate "select (pg_catalog.array_agg(name order by bytes desc))[1]
            from pg_catalog.json_to_recordset(:'found') as (name text, bytes int8) having pg_catalog.sum(bytes) > $MOST_BYTES")
        [ -z "$large" ] || refuse "$large and the other tables that are not replicated are too large for the cutover. $(how_to_repeat)"
    fi
    tell source separate "$SQL_TRANSFER" --set=loads=false >"$STATE/rows"
}

load_rows() {
    { given separate && printf %s "$SQL_TRANSFER" && cat "$STATE/rows"; } | at_target --set=loads=true
}

set_sequences() {
    line "$SQL_SEQUENCES" | at_source >"$STATE/sequences"
    tell target sequences "select pg_catalog.setval(name::pg_catalog.regclass, value, used)
        from pg_catalog.json_to_recordset(:'found') as (name text, value int8, used bool)
        where pg_catalog.to_regclass(name) is not null" >/dev/null
}
