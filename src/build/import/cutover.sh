# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source, and the task sets $slot.
# Lets the copy take over from its source.

# Query for the tables and sequences, with their columns.
SHAPE="select name, pg_catalog.string_agg(attname || ' ' || pg_catalog.format_type(atttypid, atttypmod), ', ' order by attname)
    from (:relations) it join pg_catalog.pg_attribute on attrelid = it.oid and attnum > 0 and not attisdropped"
# Query for an expression that sums up the contents of the table `it`, in any order. `charset` is the encoding of the source.
CHECKSUM="select pg_catalog.format('pg_catalog.sum((''x'' || pg_catalog.encode(pg_catalog.sha256(pg_catalog.convert_to('
        'row(%s)::pg_catalog.text, %L)), ''hex''))::pg_catalog.bit(64)::pg_catalog.int8)',
        pg_catalog.string_agg(pg_catalog.quote_ident(attname), ', ' order by pg_catalog.convert_to(attname, :'charset')), :'charset')
    from pg_catalog.pg_attribute where attrelid = it.oid and attnum > 0 and not attisdropped and attgenerated = ''"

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
    until catches_up 2 2>/dev/null; do
        lend_login
        measure_lag
        note "\"lagBytes\": $lag" 'The copy has yet to catch up.'
    done
    note '"lagBytes": 0'
}

# Stops the cutover unless the files `source.$1` and `target.$1` have the same lines. $2 describes the difference.
must_be_equal() {
    differing=$(LC_ALL=C sort "$STATE/source.$1" "$STATE/target.$1" | LC_ALL=C uniq -u |
        cut -d '|' -f 1 | uniq | head -n 5 | paste -s -d ' ')
    [ -z "$differing" ] || refuse "$2: $differing. To copy again, run in the source: DROP PUBLICATION $slot"
}

compare_schemas() {
    # A table that was replaced by another one of its name is no longer published.
    at_source >"$STATE/source.shape" <<SQL
$SHAPE where relkind in ('r', 'S') group by name;
select name from (:relations) it where relkind = 'r' and not exists (
    select from pg_catalog.pg_publication_rel join pg_catalog.pg_publication on pg_publication.oid = prpubid
        where prrelid = it.oid and pubname = :'slot');
select 'large objects' from pg_catalog.pg_largeobject_metadata limit 1;
SQL
    line "$SHAPE where relkind = 'S' or it.oid in (select srrelid from pg_catalog.pg_subscription_rel where srsubstate = 'r')
        group by name" | at_target >"$STATE/target.shape"
    must_be_equal shape 'the schema of the source has changed'
}

# Materialized views are not replicated. The order of their creation is that of their dependencies.
refresh_views() {
    pass_on "select pg_catalog.json_agg(name) from (:relations) it where relkind = 'm' and relispopulated" <<'SQL'
select pg_catalog.format('refresh materialized view %s', name) from (:relations) it
where relkind = 'm' and name in (select pg_catalog.json_array_elements_text(:'found')) order by oid \gexec
SQL
}

# Prints a command that waits up to 10 s for a file in $STATE.
awaiting() {
    line "timeout 10 sh -c 'until [ -e $STATE/$1 ]; do sleep 0.02; done'"
}

# Counts the rows at the end $1, in a snapshot. Adds checksums if $has_failed_over is true.
count_rows() {
    "at_$1" --set=charset="$charset" >"$STATE/$1.counts" <<SQL
begin isolation level repeatable read read only;
select 1 as one \\gset
\\! touch $STATE/$1.flag
-- Equal values must have the same text at both ends.
set time zone 0; set datestyle = 'ISO'; set intervalstyle = 'postgres'; set extra_float_digits = 3;
set bytea_output = 'hex'; set lc_monetary = 'C';
select pg_catalog.format('select %L, pg_catalog.count(*), %s from only %s', name,
    case when $has_failed_over then ($CHECKSUM) else 'null' end, name)
from (:relations) it where relkind = 'r' \\gexec
SQL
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
            count_rows "$end" &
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
# changes. Only checksums would show a skipped update, but they read every value, so they are used only after a failover.
compare_rows() {
    charset=$(at_source --command='show server_encoding')
    compared=$(timeline)
    subscribed=$(recorded timeline)
    has_failed_over=$([ "$compared" = "$subscribed" ] && echo false || echo true)
    until snapshots_agree; do
        note '' 'The comparison waits for a moment without long transactions in the source.'
        sleep 10
        approach
    done
    must_be_equal counts 'these tables have other rows than in the source'
}

await_last_changes() {
    catches_up 30 || fail 'the copy did not get the last changes within 30 s, so the source takes writes again'
}

set_sequences() {
    at_source >"$STATE/sequences" <<'SQL'
select pg_catalog.format('select pg_catalog.json_build_object(''name'', %L, ''value'', last_value, ''used'', is_called)'
    '::pg_catalog.text || '','' from %s', name, name)
from (:relations) it where relkind = 'S' \gexec
SQL
    at_target >/dev/null <<SQL
\\set found \`cat $STATE/sequences\`
select pg_catalog.setval(name::pg_catalog.regclass, value, used)
from pg_catalog.json_to_recordset(('[' || pg_catalog.rtrim(:'found', ',') || ']')::pg_catalog.json)
    as it (name text, value bigint, used boolean);
SQL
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
    run 'compare the schemas' compare_schemas
    run 'prepare the fence' build_fence
    run 'refresh materialized views' refresh_views
    run 'catch up' approach
    run 'compare the rows' compare_rows
    run 'catch up again' approach
    run 'fence the source' close_fence
    run 'wait for the last changes' await_last_changes
    run 'compare the schemas again' compare_schemas
    run 'set the sequences' set_sequences
    run 'check the primary' check_primary
}

cut_over() {
    # A commit of the next stage may still be waiting for a standby. This one replaces it, before the fence opens.
    note '"stage": "CuttingOver"'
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
    drop_slots
    note '"stage": "Imported", "slot": null, "lagBytes": null' \
        "The source is read-only. To lift this fence, run there: $(how_to_lift)" "$left"
}
