# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source.
# Checks the source, rehearses its schema, and copies its dump.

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
    version=
    version=$(at_source --command='show server_version_num' 2>"$STATE/error") ||
        fail "no connection to the source: $(last_error "$STATE/error"). Check its Secret, its pg_hba.conf and the network"
    version=$(line "$version" | number)
    [ "$version" -ge 120000 ] || refuse 'the source is older than PostgreSQL 12; use pg_dump by hand'
    facts=$(
        at_target <<'SQL'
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
    read_profile
    keeps_rights=$(line "select (:'profile'::pg_catalog.jsonb -> 'keepsRights')::pg_catalog.bool::pg_catalog.text" | at_target)
    timeout=$(PGOPTIONS='-c search_path=pg_catalog,pg_temp' session --dbname="$source" \
        --command="select setting from pg_catalog.pg_settings where name = 'statement_timeout'")
    line "$SQL_CHECK" | at_source --set=target="$facts" --set=is_logical="$is_logical" --set=may_fence="$MAY_FENCE" \
        --set=volume="$VOLUME_BYTES" --set=most_bytes="$MOST_BYTES" --set=timeout="$(line "$timeout" | number)" >>"$STATE/problems"
    [ ! -s "$STATE/problems" ] || refuse "$(tr '\n' ' ' <"$STATE/problems")Nothing was copied"
}

# Removes what an earlier attempt has copied, and creates the roles. The operator lets those of applications log in later.
prepare() {
    tables=$(line "select pg_catalog.count(*) from (:relations) it where relkind = 'r'" | at_source | number)
    size=$(at_source --command='select pg_catalog.pg_database_size(pg_catalog.current_database())' | number)
    note "\"from\": $REQUEST, \"stage\": \"Copying\", \"tables\": $tables, \"totalBytes\": $size, \"copied\": null, \"lagBytes\": null,
        \"stalledSeconds\": null, \"differences\": [], \"suspended\": true, \"version\": $version, \"keepsRights\": $keeps_rights"
    at_target --command="select pg_catalog.pg_terminate_backend(pid, 10000) from pg_catalog.pg_stat_activity
        where usename = 'multigres_import'" >/dev/null
    resume_checks --set=ON_ERROR_STOP=0
    # An earlier attempt may have copied what is excluded now.
    line "$SQL_DISOWN$SQL_CLEAR" | at_target --set=request='{}' >/dev/null
    at_target --command="$ACCESS; $SETTINGS_OF_SUPERUSER; grant multigres_owner to multigres_import"
    if [ "$keeps_rights" = true ]; then
        ask rights "$SQL_READ_RIGHTS"
        insist tell target rights "$SQL_KEEP_ROLES"
    fi
}

DETACH='No dump has what was added to an extension; update it, detach them with ALTER EXTENSION, or use importFrom.exclude'

# Tries everything that needs no change of the source, with the restored schema.
rehearse() {
    insist suspend_checks
    insist resume_checks
    describe source
    compare_structures "$DETACH"
    [ "$METHOD" = Logical ] || return 0
    suspend_checks
    line "$SQL_UNGROUP" | at_target
    accept_differences
    take_snapshot
    copy_separately 'oid in (select oid from (:unpublishable) it)'
    drop_snapshot
    note_differences
}

dump_rows() {
    dump --snapshot="$snapshot"
    fetch_rows 'not is_own'
}

measure_source() {
    describe source
    ask tables "$SQL_TABLES" --set=which=true
    sum_rows source tables
}

complete_dump() {
    set_sequences
    suspend_checks
    refresh_views
    at_target --command=analyze
    line "$SQL_UNGROUP" | at_target
    resume_checks
    note_differences
}

compare_dump() {
    compare_structures "$DETACH"
    sum_rows target tables
    compare_sums
}

# The source must still be as in its dump. `contrast` takes those earlier facts for the target's.
find_changes() {
    for facts in schema sums; do mv "$STATE/source.$facts" "$STATE/target.$facts"; done
    measure_source
    for facts in sums schema; do
        contrast "$facts"
        must_be_empty differing 'the source has changed since its dump began' \
            'Stop its writes, use the method Logical, or set importFrom.acceptChanges'
    done
}

copy_dump() {
    began=$(date +%s)
    take_snapshot
    run 'remove the rehearsal' prepare
    run 'dump the source' dump_rows
    run 'sum up the source' measure_source
    drop_snapshot
    run 'restore the dump' restore rows
    run 'complete the copy' complete_dump
    run 'compare the copy' compare_dump
    [ -n "${ACCEPTS_CHANGES:-}" ] || run 'look for changes of the source' find_changes
    note "\"stage\": \"Copied\", \"copied\": $(date +%s), \"suspended\": false" "The copy took $(($(date +%s) - began)) s."
}
