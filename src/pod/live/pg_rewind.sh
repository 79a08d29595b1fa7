#!/bin/sh
# Runs in place of `pg_rewind --source-server CONNECTION …`.
#
# Before version 16, pg_rewind takes the timeline of its source from the last checkpoint. Soon after a promotion, that is an
# earlier timeline, and pg_rewind leaves data that never starts again.
#
# An orchestrator with an outdated view may rewind the new primary to the one that was just deposed, which would discard
# acknowledged commits. Such a source is on an earlier timeline, and no standby acknowledges its commits. The script then reports
# that nothing is to do, so that the pooler starts PostgreSQL again. Without an answer, nothing is rewound either.
#
# Data that is partly rewound is unusable too, even if it starts. So a rewind outlives a caller that gives up, and the file
# PARTLY_REWOUND stays beside the data if it is aborted anyway. `pg_ctl` then starts no server, and `copy-data` replaces the data.
set -eu
PATH=${PATH#"${0%/*}:"}
. "${0%/*}/lib.sh"
# The WAL that the last REWINDS have discarded is kept, up to the first SEGMENTS of each.
REWINDS=3 SEGMENTS=8

refuse() {
    echo "$1" >&2
    exit 1
}

# After a failure, the pooler would leave PostgreSQL stopped, and the next election would lack its vote. So the dry run, which
# comes first, reports that nothing is to do.
doubt() {
    [ -n "$is_dry" ] || refuse "nothing is rewound, because $1"
    echo "no rewind required: $1"
    exit
}

# Prints `standby`, `acknowledged`, or the timeline of a primary whose commits no standby acknowledges.
state_of() {
    psql -XwAt -d "$1" -c "select case when pg_catalog.pg_is_in_recovery() then 'standby'
        when exists (select from pg_catalog.pg_stat_replication where sync_priority operator(pg_catalog.>) 0
            and pg_catalog.age(pg_catalog.now(), reply_time) operator(pg_catalog.<) '15 s') then 'acknowledged'
        else pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8) end"
}

# Ends the script unless the source is known to be a primary that may replace this data.
check_source() {
    # An election tells its voters about the winner while that is still being promoted.
    for pause in 0 0.2 0.3 0.5 1 1 2; do
        sleep "$pause"
        state=$(state_of "$1") || state=
        [ "$state" = standby ] || break
    done
    case $state in
    acknowledged) return 0 ;;
    standby) ;;
    '' | *[!0-9A-F]*) doubt "the source does not tell if it is the primary" ;;
    *)
        # After a crash, a new timeline may have no checkpoint yet.
        own=$(control "Latest checkpoint's TimeLineID" "Min recovery ending loc's timeline" 2>/dev/null) ||
            doubt "the timeline of the data cannot be read"
        [ $((0x$state)) -lt "${own%"$NEWLINE"*}" ] || [ $((0x$state)) -lt "${own#*"$NEWLINE"}" ] || return 0
        ;;
    esac
    echo "no rewind required: the source is a deposed primary"
    exit
}

# Copies the WAL after the position $1 of timeline $2, and leaves a notice for the operator.
keep_wal() {
    directory=$DISCARDED_WAL/$(date -u +%Y%m%dT%H%M%SZ)
    first=$(($(bytes_of "$1") / SEGMENT * SEGMENT)) found=0 kept=0
    printf '%s\n' "$DISCARDED_WAL"/*Z | sort -r | tail -n "+$REWINDS" | while read -r old; do rm -r "$old"; done
    mkdir -p "$directory"
    for file in "$PGDATA"/pg_wal/????????????????????????; do
        # The control file does not tell where the WAL ends, because a standby may have more than it has replayed.
        name=${file##*/}
        { [ -e "$file" ] && [ $(($(timeline_of "$name") >= $2 && $(start_of "$name") >= first)) = 1 ]; } || continue
        has_segment "$name" || continue
        found=$((found + 1))
        # The rewind needs space too.
        free=$(($(stat -f -c '%a * %S' "$DISCARDED_WAL") >> 20))
        if [ "$kept" -lt "$SEGMENTS" ] && [ "$free" -gt 256 ]; then
            cp "$file" "$directory"
            sync "$directory/$name"
            kept=$((kept + 1))
        fi
    done
    echo "after $1 on timeline $2; $directory has $kept of its $found segments" >"$DISCARDED_WAL/notice"
}

# Makes a dry run with the further arguments, up to a line with the words $1. A whole one would fetch all changed data.
try_until() {
    words=$1
    shift
    # shellcheck disable=SC2016
    { LC_ALL=C sh -c 'echo $$; exec pg_rewind "$@"' sh "$@" 2>&1 && echo succeeded; } 2>/dev/null | {
        read -r pid
        while IFS= read -r line; do
            [ "$line" != succeeded ] || exit 0
            printf '%s\n' "$line"
            case $line in *"$words"*) break ;; esac
        done
        [ "${line#*"$words"}" != "$line" ] || exit 1
        kill "$pid" 2>/dev/null || :
    }
}

# Archives the segments before the position $1 that this primary had left to do. Its successor never does, the rewind may
# remove them, and the start after it needs them. A repository that fails stops no rewind.
archive_until() {
    for status in "$PGDATA"/pg_wal/archive_status/????????????????????????.ready; do
        name=${status##*/}
        name=${name%.ready}
        { [ -e "$status" ] && [ $(($(start_of "$name") + SEGMENT)) -le "$(bytes_of "$1")" ]; } || continue
        timeout -s KILL 20 pgbackrest --stanza=multigres --config="$BACKUP_SETTINGS" --no-archive-async \
            archive-push "$PGDATA/pg_wal/$name" >/dev/null 2>&1 ||
            if [ $? = "$OTHER_CHECKSUM" ]; then continue; else return 0; fi
        mv "$status" "${status%.ready}.done"
    done
}

# Ends the script unless pg_rewind has all WAL that it needs. In both cases, the diverged WAL is kept.
prepare() {
    code=0
    trial=$(try_until 'need to copy' "$@" --dry-run --progress) || code=$?
    fork=$(echo "$trial" | sed -n 's/.*servers diverged at WAL location \(.*\) on timeline /\1 /p')
    if [ -n "$fork" ] && [ "${trial#*no rewind required}" = "$trial" ]; then
        # Further attempts would push the WAL of earlier rewinds out.
        { [ -e "$UNREWINDABLE" ] && has_line "$DISCARDED_WAL/notice" -F "after ${fork% *} "; } || keep_wal "${fork% *}" "${fork#* }"
        archive_until "${fork% *}"
        [ "$code" = 0 ] || give_up_rewinding "${trial##*"$NEWLINE"}" >&3
    fi
    [ "$code" = 0 ] || refuse "$trial"
}

open_log
case " $* " in
*' --dry-run '*) is_dry=yes ;;
*) is_dry= ;;
esac
hold_watchdog
! has_postmaster || refuse "PostgreSQL has been started again"
if [ -e "$PARTLY_REWOUND" ] || has_process pg_rewind; then refuse "an earlier rewind is still running, or was aborted"; fi
# After a rewind, the pooler resets the synchronous standbys, but still believes that they are set. So it would not set them
# for its next promotion, and commits would have one copy. `pg_ctl` makes them the default.
save_synchronous_standbys
if [ -n "${POOLER_ROLE:-}" ]; then
    # pgctld passes the password with which it was started.
    PGPASSWORD=$(cut -d : -f 5- "$PASSWORDS")
    export PGPASSWORD
    # A primary that waits for its first standby admits no other role.
    if [ "${1-}" = --source-server ] && [ -e "$HAS_POOLER_ROLE" ]; then
        server="$2 user=$POOLER_ROLE"
        shift 2
        set -- --source-server "$server" "$@"
    fi
fi
[ "${1-}" != --source-server ] || check_source "$2"
read -r major <"$PGDATA/PG_VERSION"
if [ "${1-}" = --source-server ] && [ "$major" -lt 16 ]; then
    psql -Xwq -d "$2" -c CHECKPOINT
fi
if [ -n "$is_dry" ]; then
    # These words are all that the pooler looks for. Its caller may wait for only a minute.
    try_until 'servers diverged at' "$@" && exit
    # The last rewind has kept the diverged WAL.
    if is_rewound && is_restoring; then give_up_rewinding 'PostgreSQL does not start on the rewound data' >&3; fi
    exit 1
fi
# pg_rewind reads the WAL since the last common checkpoint, which later checkpoints may have removed.
if has_line "$PGDATA/postgresql.auto.conf" "^restore_command = '[^']"; then set -- "$@" --restore-target-wal; fi
(
    cd "$PGDATA"
    export IS_REWIND=yes
    : >"$REWIND_LOG"
    report rewind >&3
    [ "${1-}" != --source-server ] || prepare "$@"
    : >"$PARTLY_REWOUND"
    sync "$VOLUME"
    code=0
    LC_ALL=C pg_rewind "$@" --progress >"$REWIND_LOG" 2>&1 || code=$?
    output=$(sed '/ kB (.*) copied$/d' "$REWIND_LOG")
    if [ "$code" = 0 ]; then
        # pg_rewind removes this file. Without a caller that creates it again, the instance would start as a second primary.
        : >"$PGDATA/standby.signal"
        # It also copies the settings of the source, whose synchronous standbys may be in this instance's cell.
        [ ! -f "$PGDATA/postgresql.auto.conf" ] || sed -i '/^synchronous_standby_names/d' "$PGDATA/postgresql.auto.conf"
        sync "$PGDATA"
        rm -f "$UNREWINDABLE"
    fi
    # pg_rewind changes nothing before it prints these words. On a full volume, the log has none at all.
    if [ "$code" = 0 ] || { [ -n "$output" ] && [ "${output#*rewinding from}" = "$output" ]; }; then
        rm "$PARTLY_REWOUND"
        sync "$VOLUME"
    fi
    # Without `-R`, the instance streams only after its start. That needs the newest WAL of the source, and so the archive.
    case "$code $* $output" in
    *' -R '*) ;;
    '0 --source-server '*'rewinding from'*) psql -Xwq -d "$2" -c 'select pg_catalog.pg_switch_wal()' >/dev/null 2>&1 || : ;;
    esac
    printf '%s\n' "$output"
    exit "$code"
) &
wait "$!"
