# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source, and the task sets $slot.
# Lets the copy take over from its source.

# Succeeds if the copy gets, within $1 seconds, everything that the source has committed by now.
catches_up() {
    at_source --set=bound="$1s" >/dev/null <<'SQL'
set statement_timeout = :'bound';
-- The commit of this message also flushes all asynchronous commits before it.
select pg_catalog.pg_logical_emit_message(true, 'multigres', '') as position \gset
select pg_catalog.set_config('multigres.position', :'position', false), pg_catalog.set_config('multigres.slot', :'slot', false);
do $$
begin
    while not exists (select from pg_catalog.pg_replication_slots where slot_name = pg_catalog.current_setting('multigres.slot')
        and confirmed_flush_lsn >= pg_catalog.current_setting('multigres.position')::pg_catalog.pg_lsn)
    loop
        perform pg_catalog.pg_sleep(0.05);
    end loop;
end
$$;
SQL
}

# Waits until the copy is so close that the last changes will take only a moment.
approach() {
    least='' since=$(date +%s)
    until catches_up 2 2>/dev/null; do
        lend_login
        measure_lag
        note "\"lagBytes\": $lag, \"retainedBytes\": $retained" 'The copy has yet to catch up.'
        [ -n "$least" ] && [ "$lag" -ge "$least" ] || least=$lag since=$(date +%s)
        [ -z "$(line "$SQL_APPLYING" | at_target --set=since="$since")" ] || since=$(date +%s)
        [ $(($(date +%s) - since)) -lt "$PATIENCE" ] || refuse "the copy has come no closer to its source for $PATIENCE s$(cause)"
    done
    note '"lagBytes": 0'
}

# Lists the published tables, which the subscription must have. Sets $columns to a value that each ALTER COLUMN changes, even
# if it only rewrites the values.
check_schemas() {
    compare_schemas
    ask tables "$SQL_TABLES" --set=which=:is_published
    tell target tables "select name from pg_catalog.json_to_recordset(:'found') as (name text)
        where name::pg_catalog.regclass not in (
            select srrelid from pg_catalog.pg_subscription_rel where srsubstate = 'r')" >"$STATE/missing"
    at_source --command="select 'large objects' from pg_catalog.pg_largeobject_metadata limit 1" >>"$STATE/missing"
    must_be_empty missing 'the subscription does not copy' "$(how_to_repeat)"
    columns=$(line "select pg_catalog.sum(pg_attribute.xmin::pg_catalog.text::pg_catalog.int8)
        from pg_catalog.pg_attribute join pg_catalog.pg_class it on it.oid = attrelid
        where :is_published" | at_source)
}

check_schemas_again() {
    proven=$columns
    check_schemas
    [ "$columns" = "$proven" ] || fail 'a table was altered after the comparison, so the source takes writes again'
}

# Materialized views may read the tables that are not replicated.
update_views() {
    fetch_rows 'not :is_published'
    insist load_rows
    refresh_views
}

# Prints a command that waits up to 10 s for a file in $STATE.
awaiting() {
    line "timeout 10 sh -c 'until [ -e $STATE/$1 ]; do sleep 0.02; done'"
}

# Holds writers at the gate until both ends have a snapshot of the same commits, and starts to count. Fails if the source has
# let them pass earlier, which it does after 5 s, also if this pod dies.
snapshots_agree() {
    rm -f "$STATE"/*.flag
    at_source >/dev/null <<SQL &
begin;
set local lock_timeout = '2s';
set local idle_in_transaction_session_timeout = '5s';
select pg_catalog.pg_advisory_xact_lock($GATE);
\\! touch $STATE/held.flag; $(awaiting done.flag)
commit;
SQL
    holder=$! counters=
    if sh -c "$(awaiting held.flag)" && catches_up 3; then
        for end in source target; do
            sum_rows "$end" tables &
            counters="$counters $!"
        done
        sh -c "$(awaiting source.flag) && $(awaiting target.flag)" && touch "$STATE/agreed.flag"
    fi
    touch "$STATE/done.flag"
    wait "$holder" || rm -f "$STATE/agreed.flag"
    for process in $counters; do
        wait "$process" || exit 1
    done
    [ -e "$STATE/agreed.flag" ]
}

# A subscription that restarts confirms the commits of its primary, even if no standby has them. A failover then skips these
# changes. Only checksums would show a skipped update, so they are always used after a failover.
compare_rows() {
    compared=$(timeline)
    subscribed=$(recorded timeline)
    # shellcheck disable=SC2034 # Sessions use it.
    [ "$compared" = "$subscribed" ] || checksums=true
    note_differences
    deadline=$(($(date +%s) + 5 * PATIENCE))
    until snapshots_agree; do
        [ "$(date +%s)" -lt "$deadline" ] || refuse 'the source always has a long transaction that writes; end it'
        note '' 'The comparison waits for a moment without long transactions in the source.'
        sleep 10
        approach
    done
    compare_sums
}

await_last_changes() {
    catches_up 30 || fail 'the copy did not get the last changes within 30 s, so the source takes writes again'
}

# Once this note has reached a standby, no failover skips a change.
check_primary() {
    note '"lagBytes": 0' "$(recorded remark)"
    [ "$(timeline)" = "$compared" ] || fail 'the new database had a failover, so the source takes writes and the cutover starts again'
}

# The steps that can be undone.
switch() {
    run 'open the fence' open_fence
    run 'check the subscription' measure_lag
    read_profile
    run 'compare the schemas' check_schemas
    run 'prepare the fence' build_fence
    run 'approach the source' approach
    run 'refresh materialized views' update_views
    run 'catch up' approach
    run 'compare the rows' compare_rows
    run 'catch up again' approach
    run 'fence the source' close_fence
    run 'wait for the last changes' await_last_changes
    run 'compare the schemas again' check_schemas_again
    run 'copy the remaining tables' copy_separately 'not :is_published'
    run 'set the sequences' set_sequences
    run 'check the primary' check_primary
}

cut_over() {
    # A commit of the next stage may still be waiting for a standby. This one replaces it, before the fence opens.
    note '"stage": "CuttingOver", "stalledSeconds": null'
    lend_login
    switch &
    wait $! || {
        code=$?
        { remove_fence && note ''; } >/dev/null 2>&1 || true
        [ "$code" != "$LOST" ] || start_again
        exit "$code"
    }
    note '"stage": "Finishing"'
}

# The source stays fenced. If it is unreachable now, the clients do not wait for it.
complete() {
    unsubscribe
    resume_checks
    drop_slots
    note '"stage": "Imported", "suspended": false, "slot": null, "lagBytes": null' \
        "The source is read-only. To lift this fence, run there: $(how_to_lift)" "$left"
}
