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
    at_source <<'SQL'
select pg_catalog.format('create publication %I%s', :'slot', ' for table ' || pg_catalog.string_agg('only ' || name, ', '))
from (:relations) it where relkind = 'r' \gexec
SQL
    lend_login
    at_target --set=connection="$connection" <<'SQL'
-- The first copy arrives in the encoding of the database, and is read in that of the superuser. The operator resets this later.
select pg_catalog.format('alter role postgres in database %I set client_encoding = %L',
    pg_catalog.current_database(), pg_catalog.getdatabaseencoding()) \gexec
-- By default, a subscription confirms rows that no standby has. A failover would lose them.
create subscription :"slot" connection :'connection' publication :"slot" with (synchronous_commit = on);
SQL
    note '"stage": "Syncing"'
}

# Sets $lag to the bytes of WAL that the copy lacks. Exits if the source no longer has them.
measure_lag() {
    lag=$(
        at_source <<'SQL'
select greatest(pg_catalog.pg_current_wal_lsn() - confirmed_flush_lsn, 0)
    from pg_catalog.pg_replication_slots it, pg_catalog.pg_publication
where slot_name = :'slot' and pubname = :'slot' and pg_catalog.to_jsonb(it) ->> 'wal_status' is distinct from 'lost'
SQL
    )
    [ -n "$lag" ] || exit "$LOST"
    lag=$(line "$lag" | number)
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
    problem=$(
        at_target <<'SQL'
select 'The subscription fails or restarts; the log of the primary has the reason.'
from pg_catalog.pg_stat_subscription join pg_catalog.pg_stat_subscription_stats using (subid)
where relid is null
    and (pid is null or sync_error_count > 0 and exists (select from pg_catalog.pg_subscription_rel where srsublsn is null))
SQL
    )
    note "\"lagBytes\": $lag" "$problem"
    is_copied=$(at_target --command="select not exists (select from pg_catalog.pg_subscription_rel where srsubstate <> 'r')")
    [ "$is_copied/$stage" != t/Syncing ] || copied Following
}

# Never ends by itself. Either end may be down for a long time.
follow() {
    while :; do
        # The shell would ignore errors within a function that is part of a condition.
        round 2>"$STATE/error" &
        wait $! || case $? in
        "$LOST") start_again ;;
        *)
            cat "$STATE/error"
            note '' "A connection fails: $(last_error "$STATE/error")." || true
            ;;
        esac
        sleep 5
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

# Removes everything that the import has added at both ends, except the data.
release() {
    [ -n "$slot" ] || return 0
    note '"stage": "Copying"'
    unsubscribe
    drop_slots
    remove_fence &
    wait $! || left="${left:+$left }If the source is fenced, run there: $(how_to_lift)"
    note '"slot": null, "lagBytes": null' '' "$left"
    slot=
}
