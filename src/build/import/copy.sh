# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source.
# Checks the source, and copies its dump.

# Number of tables that are copied at the same time.
JOBS=4
# Query for the encoding and locale of a database, in the form of the field `initdb`.
LOCALE="select pg_catalog.jsonb_strip_nulls(pg_catalog.jsonb_build_object(
        'encoding', pg_catalog.pg_encoding_to_char(encoding), 'locale', datctype, 'collation', datcollate,
        'icuLocale', coalesce(pg_catalog.to_jsonb(it) ->> 'datlocale', pg_catalog.to_jsonb(it) ->> 'daticulocale')))
    from pg_catalog.pg_database it where datname = pg_catalog.current_database()"
MAY_FENCE="select pg_catalog.pg_has_role(datdba, 'usage') and pg_catalog.pg_has_role('pg_signal_backend', 'usage')
    from pg_catalog.pg_database where datname = pg_catalog.current_database()"

# Reports all problems at once.
check() {
    for program in pg_dump pg_restore; do
        command -v "$program" >/dev/null || line "The image lacks $program; use another one."
    done >"$STATE/problems"
    # A Secret may be created a little later, and a connection may fail only for a moment.
    if [ -z "$hosts" ] || [ -z "$user" ] || [ -z "$database" ]; then
        fail 'the Secret of the source does not exist, or lacks one of the keys host, username and dbname'
    fi
    version=$(at_source --command='show server_version_num' 2>"$STATE/error") ||
        fail "no connection to the source: $(last_error "$STATE/error"). Check its Secret, its pg_hba.conf and the network"
    [ "$(line "$version" | number)" -ge 120000 ] || refuse 'the source is older than PostgreSQL 12; use pg_dump by hand'
    facts=$(
        at_target --set=locale="$LOCALE" <<'SQL'
select pg_catalog.jsonb_build_object(
    'version', pg_catalog.current_setting('server_version_num')::pg_catalog.int4, 'locale', (:locale),
    'extensions', array(select name from pg_catalog.pg_available_extensions),
    'roles', array(select rolname from pg_catalog.pg_roles))
SQL
    )
    is_logical=false
    if [ "$METHOD" = Logical ]; then
        is_logical=true
        in_source session --dbname="$source replication=database" --command=IDENTIFY_SYSTEM >/dev/null 2>"$STATE/error" ||
            line "Replication is refused: $(last_error "$STATE/error"); give the user REPLICATION." >>"$STATE/problems"
    fi
    line "$CHECK" | at_source --set=target="$facts" --set=is_logical="$is_logical" --set=is_own="$IS_OWN" \
        --set=locale="$LOCALE" --set=may_fence="$MAY_FENCE" --set=converts="$CONVERTS" --set=volume="$VOLUME_BYTES" \
        --set=roles="$ROLES" >>"$STATE/problems"
    [ ! -s "$STATE/problems" ] || refuse "$(tr '\n' ' ' <"$STATE/problems")Nothing was copied"
}

# Removes what an earlier attempt has copied, and creates the roles. The operator lets those of applications log in later.
prepare() {
    tables=$(line "select pg_catalog.count(*) from (:relations) it where relkind = 'r'" | at_source | number)
    size=$(at_source --command='select pg_catalog.pg_database_size(pg_catalog.current_database())' | number)
    note "\"from\": $REQUEST, \"stage\": \"Copying\", \"tables\": $tables, \"totalBytes\": $size, \"copied\": null, \"lagBytes\": null"
    at_target --set=roles="$ROLES" >/dev/null <<'SQL'
select pg_catalog.pg_terminate_backend(pid, 10000) from pg_catalog.pg_stat_activity where usename = 'multigres_import';
-- One transaction could not lock all tables.
select pg_catalog.format('drop table if exists %s cascade', name) from (:relations) it
where relkind in ('r', 'p') and relowner = pg_catalog.to_regrole('multigres_owner') \gexec
select 'drop owned by multigres_owner cascade' where pg_catalog.to_regrole('multigres_owner') is not null \gexec
select pg_catalog.format('create role %I', name) from pg_catalog.unnest(pg_catalog.string_to_array(:'roles', ',')) name
where not exists (select from pg_catalog.pg_roles where rolname = name) \gexec
SQL
    at_target --command="$ACCESS; $SETTINGS_OF_SUPERUSER; grant multigres_owner to multigres_import"
}

# Dumps the source with these further options.
dump() {
    rm -rf "$STATE/dump"
    in_source pg_dump --no-password --dbname="$source" --format=directory --file="$STATE/dump" --jobs="$JOBS" \
        --compress=1 --no-sync --no-privileges --no-publications --no-subscriptions \
        --exclude-schema='(multigres|multigres_shard|multigres_import_*)' "$@"
}

# Restores the dump as the owner of the database. It contains code of the source's users, so no superuser may run it.
restore() {
    pg_restore --list "$STATE/dump" >"$STATE/all"
    entry='^[0-9]*; [0-9]* [0-9]*'
    grep "$entry SCHEMA " "$STATE/all" >"$STATE/schemas" || true
    grep -v "$entry \(SCHEMA \|EXTENSION \|COMMENT - EXTENSION \|TRIGGER .* multigres_import_[0-9]* \)" "$STATE/all" >"$STATE/rest"
    password=$(head -c 24 /dev/urandom | base64)
    # psql asks for the password twice, and sends only its verifier.
    printf '%s\n' "$password" "$password" |
        at_target --command='\password multigres_import' --command='alter role multigres_import login' 2>"$STATE/error" ||
        fail "$(last_error "$STATE/error")"
    restore_entries "$STATE/schemas"
    pass_on "select pg_catalog.json_agg(pg_catalog.json_build_object('name', extname, 'place', nspname) order by pg_extension.oid)
        from pg_catalog.pg_extension join pg_catalog.pg_namespace on pg_namespace.oid = extnamespace" <<'SQL'
select pg_catalog.format('create extension if not exists %I%s cascade', name,
    (select ' schema ' || pg_catalog.quote_ident(nspname) from pg_catalog.pg_namespace where nspname = place))
from pg_catalog.json_to_recordset(:'found') as it (name text, place text) \gexec
SQL
    restore_entries "$STATE/rest"
    at_target --command='alter role multigres_import nologin password null'
    # Without the grants of the source, anybody could call these functions.
    pass_on "select pg_catalog.json_agg(pg_catalog.json_build_object(
        'routine', it.oid::pg_catalog.regprocedure::pg_catalog.text, 'callers', array(
            select rolname from pg_catalog.pg_roles where pg_catalog.has_function_privilege(pg_roles.oid, it.oid, 'execute')
                and not rolsuper)))
        from pg_catalog.pg_proc it where it.oid >= 16384 and $IS_OWN
            and not pg_catalog.has_function_privilege('public', it.oid, 'execute')" \
        --set=roles="$ROLES" <<'SQL'
select pg_catalog.format('revoke execute on routine %s from public', own), pg_catalog.array_to_string(array(
    select pg_catalog.format('grant execute on routine %s to %I', own, name)
    from pg_catalog.unnest(callers) name where name = any (pg_catalog.string_to_array(:'roles', ','))), '; ')
from pg_catalog.json_to_recordset(:'found') as it (routine text, callers text[]), pg_catalog.to_regprocedure(routine) own
    where own is not null \gexec
SQL
}

# Restores the entries that the file $1 lists.
restore_entries() {
    PGPASSWORD=$password PGOPTIONS='-c synchronous_commit=on' pg_restore --no-password --dbname="$TARGET user=multigres_import" \
        --role=multigres_owner --no-owner --no-privileges --no-tablespaces --exit-on-error --jobs="$JOBS" --use-list="$1" "$STATE/dump"
}

# Runs the input in the target, where the variable `found` has the JSON array that the query $1 returns in the source.
pass_on() {
    line "select coalesce(($1), '[]')" | at_source >"$STATE/found"
    shift
    { line "\\set found \`cat $STATE/found\`" && cat; } | at_target "$@" >/dev/null
}

# Collects statistics, and records the stage $1 with the remark $2.
copied() {
    at_target --command=analyze
    note "\"stage\": \"$1\", \"copied\": $(date +%s)" "${2:-}"
}
