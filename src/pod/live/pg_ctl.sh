#!/bin/sh
# Runs in place of `pg_ctl`, and makes a server that starts read the parameters of its shard.
set -eu
directory=${0%/*}
PATH=${PATH#"$directory:"}
. "${0%/*}/lib.sh"
. "${0%/*}/stored.sh"

# A standby that has diverged still gets the history files of its primary. With them, it cannot start again, and only a
# running one is rewound or takes part in an election. A history that continues its WAL must stay, or it would hide commits.
remove_foreign_histories() {
    set --
    for history in "$PGDATA"/pg_wal/????????.history; do
        [ ! -f "$history" ] || set -- "${history##*/}" "$@"
    done
    for history; do
        reached=$(control "Min recovery ending loc's timeline" 'Minimum recovery ending location')
        end=$(bytes_of "${reached#*"$NEWLINE"}")
        if [ "$end" = 0 ]; then
            reached=$(control "Latest checkpoint's TimeLineID" 'Latest checkpoint location')
            end=$(($(bytes_of "${reached#*"$NEWLINE"}") + 1))
        fi
        own=${reached%"$NEWLINE"*}
        ancestors=$(cat "$PGDATA/pg_wal/$history")
        fork=$(left_at "$own" "$ancestors")
        [ "$(timeline_of "$history")" -gt "$own" ] && [ "${fork:-0}" -lt "$end" ] || return 0
        echo "$history is removed, because this instance has diverged from that timeline" >&2
        rm "$PGDATA/pg_wal/$history"
    done
}

# A server refuses to start with fewer replication slots than its data has, and a standby with a lower limit than its primary had.
# A primary may have prepared transactions, for which only a removed value of `ALTER SYSTEM` had made room.
needed_limits() {
    set -- "$PGDATA"/pg_replslot/*
    [ ! -e "$1" ] || echo "max_replication_slots=$#"
    if [ ! -f "$PGDATA/standby.signal" ]; then
        noted=$(control 'max_prepared_xacts setting' 2>/dev/null) && echo "max_prepared_transactions=$noted"
        return
    fi
    noted=$(control 'max_connections setting' 'max_worker_processes setting' 'max_wal_senders setting' \
        'max_prepared_xacts setting' 'max_locks_per_xact setting')
    set -- connections worker_processes wal_senders prepared_transactions locks_per_transaction
    for value in $noted; do
        echo "max_$1=$value"
        shift
    done
}

# The password file has only the role of the present pooler, which may be another one than before.
follow_as_the_pooler() {
    role=$(cut -d : -f 4 "$PASSWORDS" 2>/dev/null) || return 0
    settings=$PGDATA/postgresql.auto.conf
    if [ "${role:-*}" != '*' ] && grep -s ^primary_conninfo "$settings" | grep -qvF "user=$role "; then
        sed "/^primary_conninfo/s/user=[a-z_]*/user=$role/" "$settings" >"$settings.tmp"
        sync "$settings.tmp"
        mv "$settings.tmp" "$settings"
    fi
}

# Some values that a running server ignores or survives still stop a start, such as a missing file for TLS. To compute this
# parameter, PostgreSQL makes the first steps of a start. It then needs the lock on the data.
try_overrides() {
    { has_overrides && ! has_process postgres; } || return 0
    # shellcheck disable=SC2086 # The words are options.
    postgres -C shared_memory_size -D "$PGDATA" -c "config_file=$main" $with_tls >/dev/null || remove_overrides
}

# The operator drops these slots once the instance follows another primary.
mark_slots_of_primary() {
    set -- "$PGDATA"/pg_replslot/*
    [ -e "$1" ] && [ -f "$PGDATA/standby.signal" ] && state=$(control 'Database cluster state') || return 0
    case $state in
    'in production' | 'shutting down' | 'shut down' | 'in crash recovery') for slot; do touch "$slot/of-primary" || :; done ;;
    esac
}

# A server gets the parameters and rules of the ConfigMap, unless its pod has reloaded others, which may be newer. Their
# digest is in the first file, so it is never newer than the rules.
copy_settings() {
    { [ ! -e "$OWN_SETTINGS/reloaded" ] && ! has_postmaster; } || return 0
    cat "$directory/postgresql.conf" >"$OWN_SETTINGS/first"
    cat "$own_rules" >"$OWN_SETTINGS/pg_hba_own.conf"
    mv "$OWN_SETTINGS/first" "$OWN_SETTINGS/postgresql.conf"
}

# True for a primary whose pooler has a role of its own, and so needs no rule for clients.
can_wait_for_standby() {
    [ -n "${POOLER_ROLE:-}" ] && [ ! -f "$PGDATA/standby.signal" ] &&
        has_line "$BACKUP_SETTINGS" -x "pg1-user *= *$POOLER_ROLE" || return 1
    standbys=$(postgres -C synchronous_standby_names -D "$PGDATA" -c "config_file=$main") || unknown synchronous_standby_names
    [ -n "$standbys" ]
}

# A primary that starts again shows the commits that were still waiting for a standby. A client that repeats one would find
# it done, although an election can still discard it. So only the pooler's role logs in until a standby has all WAL.
keep_clients_out() {
    mv "$RULES" "$RULES.open"
    closed=$(rules_of_pooler)
    printf '%s\n' "# start $$" "$closed" >"$RULES"
    log_errors pg_ctl await_standby </dev/null >/dev/null &
}

await_standby() {
    while read -r first <"$RULES" && [ "$first" = "# start $$" ]; do
        if server_is ready && psql -Xw -h "$SOCKETS" -U "$POOLER_ROLE" -d postgres -c "do '
            declare written pg_lsn := pg_current_wal_flush_lsn();
            begin
              while not exists (select from pg_stat_get_wal_senders() where sync_priority > 0 and flush_lsn >= written) loop
                perform pg_sleep(0.05);
              end loop;
            end'"; then
            mv "$RULES.open" "$RULES" && pg_ctl reload -D "$PGDATA"
        fi
        sleep 0.3 || :
    done
}

# pgctld gives a shutdown 30 s, and a pooler asks for an immediate one after 10 s. A crash recovery would follow.
if [ "$1" = stop ] && has_postmaster; then
    case " $* " in
    *' -m immediate '*) ! outlast shutdown 4 || exit 0 ;;
    *)
        report shutdown
        pg_ctl "$@" || outlast shutdown 10
        exit
        ;;
    esac
fi

if [ "$1" = start ]; then
    # `instance.sh` repeats the start with these arguments, if nobody else does.
    if [ -z "${IS_REPEATED:-}" ] && [ -e "$LAST_START" ]; then
        hold_watchdog
        printf '%s\0' "$@" >"$LAST_START" || :
        exec 7<&-
        ! has_postmaster || exit 0
    fi
    # On a full volume, no server runs that the operator could ask.
    stat -f -c 'multigres: space %S %b %f %a' "$VOLUME" >&2 || :
    if [ -e "$PARTLY_REWOUND" ] || has_process pg_rewind; then
        echo "the data is only partly rewound, so PostgreSQL must not start; wait for the rewind, or recreate the instance" >&2
        exit 1
    fi

    # The data may be older than the parameters, or come from a backup that is.
    include "$directory/postgresql.conf"
    # See `pg_rewind`.
    [ ! -f "$SYNCHRONOUS" ] || include "$SYNCHRONOUS"
    follow_as_the_pooler
    has_postmaster || prune_overrides
    if [ -f "$directory/single.sh" ]; then
        exec 9>>"$VOLUME/single.lock"
        sh "$directory/single.sh" prepare
    fi
    remove_stale_locks
    mark_slots_of_primary
    # The backups may have moved to a volume since a takeover.
    [ ! -e "$TAKEN_OVER" ] || ! has_line "$BACKUP_SETTINGS" -x repo1-type=posix || rm "$TAKEN_OVER"
    [ -f "$PGDATA/standby.signal" ] || look_for_takeover || :

    own_rules=$directory/pg_hba_own.conf parameters=$directory/postgresql.conf main=$PGDATA/postgresql.conf
    [ -f "$own_rules" ] || own_rules=/dev/null
    if [ -n "${OWN_SETTINGS:-}" ]; then
        lock_settings
        copy_settings
        [ ! -e "$directory/slots.sh" ] || sh "$directory/slots.sh" prepare
        write_main_settings
        own_rules=$OWN_SETTINGS/pg_hba_own.conf parameters=$OWN_SETTINGS/postgresql.conf main=$OWN_SETTINGS/main.conf
        set -- "$@" -o "-c config_file=$main"
    fi

    # These are not among the parameters, because older pods read those too, and would not start without the files.
    with_tls=
    for tls in /etc/multigres/tls/tls /etc/multigres/issued-tls/postgresql; do
        [ ! -f "$tls.key" ] || with_tls="-c ssl=on -c ssl_cert_file=$tls.crt -c ssl_key_file=$tls.key"
    done
    [ -z "$with_tls" ] || set -- "$@" -o "$with_tls"
    try_overrides

    [ ! -f "$PGDATA/standby.signal" ] || [ -f "$PGDATA/backup_label" ] || remove_foreign_histories
    # If a limit or its setting is unknown, the server checks it by itself.
    for limit in $(needed_limits); do
        setting=$(postgres -C "${limit%=*}" -D "$PGDATA" -c "config_file=$main") || continue
        [ "$setting" -ge "${limit#*=}" ] || set -- "$@" -o "-c $limit"
    done

    if [ -n "${POOLER_ROLE:-}" ] || [ -f /etc/multigres/tls/tls.key ]; then
        access_rules "$own_rules" >"$RULES"
        if can_wait_for_standby; then keep_clients_out; fi
        set -- "$@" -o "-c hba_file=$RULES"
    fi
    [ -z "${OWN_SETTINGS:-}" ] || flock -u 8

    # After the crash of one session, the server would recover by itself, and so without `keep_clients_out`.
    if [ -n "${POOLER_ROLE:-}" ] && ! grep -qs ^restart_after_crash "$parameters"; then
        set -- "$@" -o "-c restart_after_crash=off"
    fi

    # After `ALTER SYSTEM RESET ALL`, the server would discard its WAL.
    [ ! -e "$INITIALIZED" ] || set -- "$@" -o "-c archive_mode=on"
    push="pgbackrest --stanza=multigres --config=$BACKUP_SETTINGS archive-push"
    [ -z "${WAL_PROCESSES:-}${OWN_SETTINGS:-}" ] || set -- "$@" -o "-c 'archive_command=sh $directory/archive_wal.sh %p $push'"

    if [ -n "${POSTGRESQL_LOG:-}" ]; then
        # The last option counts. pgctld names a file in the data, which would be part of each backup.
        if [ -p "$LOG_PIPE" ]; then set -- "$@" -l "$LOG_PIPE"; else set -- "$@" -l "$POSTGRESQL_LOG"; fi
        rm -f "$PGDATA/postgresql.log"
    fi
    report recovery
fi
exec pg_ctl "$@"
