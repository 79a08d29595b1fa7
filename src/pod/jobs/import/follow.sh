# shellcheck shell=sh
# shellcheck disable=SC2154 # `read_source` sets the variables of the source, and the task sets $slot.
# Follows the source with a subscription, and removes it again.

# Exit code of a round if the copy must start again. psql has no such code.
LOST=76

# Gives the target's primary the file $1, as $PLACED.$2. No statement has its content, and a restart of that pod removes it.
place() {
    at_target --set=file="$PLACED.$2" --set=digest="$(sha256sum <"$1" | cut -d ' ' -f 1)" <<SQL
select pg_catalog.encode(pg_catalog.sha256(pg_catalog.pg_read_binary_file(:'file', 0, 10000000, true)), 'hex')
    is distinct from :'digest' as differs \\gset
\\if :differs
create temporary table lines (line text);
\\copy lines from program 'base64 $1'
copy lines to program 'umask 077 && base64 -d >$PLACED.$2';
\\endif
SQL
}

# Lets the current primary log in to the source, and sets $connection to the connection string for that.
lend_login() {
    connection="$address $primary passfile=$PLACED.pgpass"
    # Imports of earlier releases have no version. Their subscription would restart with another connection string.
    [ -z "$version" ] || connection="$connection options='$(no_timeouts) -c role=none'"
    place "$OWN_PASSWORD" pgpass
    if [ -s "$SECRET/ca.crt" ]; then
        connection="$connection sslrootcert=$PLACED.crt"
        place "$SECRET/ca.crt" crt
    fi
    at_target --set=connection="$connection" <<'SQL'
select pg_catalog.format('alter subscription %I connection %L', subname, :'connection') from pg_catalog.pg_subscription
where subname = :'slot' and subconninfo <> :'connection' \gexec
SQL
}

subscribe() {
    slot=multigres_import_$(at_target --command='select system_identifier from pg_catalog.pg_control_system()')
    note "\"slot\": \"$slot\", \"timeline\": \"$(timeline)\""
    insist at_source --output=/dev/null <<SQL
$SQL_PUBLISH
SQL
    lend_login
    at_target --set=connection="$connection" <<'SQL'
-- The first copy arrives in the encoding of the database, and is read in that of the superuser. The operator resets this later.
select pg_catalog.format('alter role postgres in database %I set client_encoding = %L',
    pg_catalog.current_database(), pg_catalog.getdatabaseencoding()) \gexec
-- The slot waits for all transactions of the source.
set statement_timeout = '10min';
-- By default, a subscription confirms rows that no standby has. A failover would lose them.
create subscription :"slot" connection :'connection' publication :"slot" with (synchronous_commit = on);
SQL
    note '"stage": "Syncing"'
}

# Reads the state of the slot. Exits if the source no longer has the WAL that the copy lacks.
measure_lag() {
    measured=$(line "$SQL_SLOT" | at_source)
    [ -n "$measured" ] || exit "$LOST"
    IFS='|' read -r lag retained position is_blocked <<SLOT
$(line "$measured" | tr -cd '0-9|tf')
SLOT
}

# Lets the next pod copy again.
start_again() {
    note '"stage": "Copying"'
    fail 'the source has lost the replication slot or the publication, so the copy starts again'
}

# Keeps the subscription running, and records its progress.
round() {
    # This pod may have outlived its Job on a node that is cut off.
    stage=$(recorded stage)
    [ "$stage" = Syncing ] || [ "$stage" = Following ] || exit 0
    read_source
    lend_login
    remove_fence
    measure_lag
    health=$(line "$SQL_HEALTH" | at_target)
    IFS='|' read -r waiting errors problem <<HEALTH
${health:-1|0|The subscription was dropped. $(how_to_repeat)}
HEALTH
    if [ "$waiting/$stage" = 0/Syncing ]; then
        read_profile
        refresh_views
        at_target --command=analyze
        note "\"stage\": \"Following\", \"copied\": $(date +%s)"
    fi
    [ "$errors" -le "$known_errors" ] || problem='The subscription fails'
    [ -z "$problem" ] || [ "$errors" = 0 ] || problem=$problem$(cause)
    [ "$is_blocked" = f ] || problem='The copy waits for a long transaction in the source'
    [ "$waiting" = 0 ] || position=$waiting+$(line "$SQL_COPIED" | at_target --set=since="$earliest")
    known_errors=$errors
    note_progress "$position" "$problem" ", \"lagBytes\": $lag, \"retainedBytes\": $retained"
}

# Prints the end of a sentence with the last error of the subscription.
cause() {
    logged=$(line "$SQL_CAUSE" | at_target) || true
    line ": ${logged:-see the log of the primary}"
}

# Records for how long there have been problems at the position $1. $2 is the current problem, and $3 has further fields.
# The copy of a large table fails only now and then, so errors are over only after a quiet time.
note_progress() {
    now=$(date +%s)
    [ "$1" = "$known_position" ] && [ $((now - latest)) -le $((5 * PATIENCE)) ] || earliest=0 latest=0 known_problem=
    if [ -n "$2" ]; then
        [ "$earliest" != 0 ] || earliest=$now
        latest=$now known_problem=$2.
    elif [ "$waiting/$lag" = 0/0 ] || [ "$known_errors" = 0 ]; then
        earliest=0 latest=0 known_problem=
    fi
    line "$1 $known_errors $earliest $latest $known_problem" >"$STATE/progress"
    # A single problem may be a worker that is just starting.
    [ "$latest" != "$earliest" ] || known_problem=
    note "\"stalledSeconds\": $((latest - earliest))${3:-}" "$known_problem"
}

# Never ends by itself, unless PostgreSQL refuses a statement. Either end may be down for a long time.
follow() {
    line 'none 0 0 0' >"$STATE/progress"
    pause=0
    while :; do
        read -r known_position known_errors earliest latest known_problem <"$STATE/progress"
        # The shell would ignore errors within a function that is part of a condition.
        round 2>"$STATE/round" &
        wait $! || case $? in
        "$LOST") start_again ;;
        "$REFUSED") exit "$REFUSED" ;;
        *)
            cat "$STATE/round"
            note_progress "$known_position" "A connection fails: $(last_error "$STATE/round")" || true
            ;;
        esac
        pause=$((pause < 5 ? pause + 1 : 5))
        sleep "$pause"
    done
}

# Drops the subscription without the source, which may be unreachable, and takes back its login.
unsubscribe() {
    at_target <<'SQL'
select pg_catalog.format('alter subscription %I disable', subname),
    pg_catalog.format('alter subscription %I set (slot_name = none)', subname),
    pg_catalog.format('alter subscription %I connection ''host=/absent''', subname),
    pg_catalog.format('drop subscription %I', subname)
from pg_catalog.pg_subscription where subname = :'slot' \gexec
SQL
    for host in $(line "$TARGET_HOSTS" | tr , ' '); do
        at_target --dbname="host=$host dbname=$DATABASE user=postgres connect_timeout=2" \
            --command="copy (select where false) to program 'rm -f $PLACED.pgpass $PLACED.crt'" || true
    done
}

# Drops the slots, also those of table copies and those on a former primary, and the publication. Sets $left to advice for a
# person unless all are known to be gone.
drop_slots() {
    left=
    for host in $(line "${hosts:-/absent}" | tr , ' '); do
        in_source session --dbname="$address host=$(quoted "$host") $files connect_timeout=3" >/dev/null <<'SQL' || left=yes
select pg_catalog.set_config('multigres.slots',
    '^(' || :'slot' || '|pg_\d+_sync_\d+_' || pg_catalog.substring(:'slot', '\d+') || ')$', false);
set statement_timeout = '5s';
do $$
begin
    while exists (select from pg_catalog.pg_replication_slots where slot_name ~ pg_catalog.current_setting('multigres.slots')
        and active) loop
        perform pg_catalog.pg_terminate_backend(active_pid) from pg_catalog.pg_replication_slots
            where slot_name ~ pg_catalog.current_setting('multigres.slots');
        perform pg_catalog.pg_sleep(0.1);
    end loop;
    perform pg_catalog.pg_drop_replication_slot(slot_name) from pg_catalog.pg_replication_slots
        where slot_name ~ pg_catalog.current_setting('multigres.slots');
end
$$;
select pg_catalog.format('drop publication if exists %I', :'slot') where not pg_catalog.pg_is_in_recovery() \gexec
SQL
    done
    [ -z "$left" ] || left="The source may still have a slot, which fills its disk. Run there: \
SELECT pg_drop_replication_slot('$slot'); DROP PUBLICATION $slot;"
}

clean_source() {
    drop_slots
    remove_fence &
    wait $! || left="${left:+$left }If the source is fenced, run there: $(how_to_lift)"
}

# Removes everything that the import has added at both ends, except the data.
release() {
    [ -n "$slot" ] || return 0
    note '"stage": "Copying"'
    unsubscribe
    clean_source
    note '"slot": null, "lagBytes": null' '' "$left"
    slot=
}

# Prepares an incomplete copy for clients. The source may be lost, and somebody may have dropped objects of the copy.
abandon() {
    set_sequences &
    wait $! || true
    line "$SQL_ADVANCE_SEQUENCES" | at_target --set=ON_ERROR_STOP=0 >/dev/null
    resume_checks --set=ON_ERROR_STOP=0
    note '"suspended": false'
}

# Releases the source of a database that is being deleted, and whose pods may be gone. A copy that has taken over may live on
# in its volumes, so its source stays fenced.
forsake() {
    TARGET="$TARGET connect_timeout=3"
    # shellcheck disable=SC2034 # With this, `in_target` waits for no standby.
    commit=local
    stage=$(recorded stage) && slot=$(recorded slot) || stage='' slot=$LAST_SLOT
    [ -n "$slot" ] || return 0
    [ -z "$stage" ] || unsubscribe || true
    if [ "$stage" = Finishing ]; then drop_slots; else clean_source; fi
    [ -z "$left" ] || fail "$left"
}
