#!/bin/sh
# PostgreSQL's restore_command: fetches the file $1 from the archive to $2.
#
# A primary that is replaced while it still runs archives WAL from after the start of the next timeline. PostgreSQL looks for a
# segment on each timeline of its history, the newest first. Until the new primary has archived its first segment, PostgreSQL
# would replay that of the former primary, and diverge from the new one. So this script cuts a segment where the next timeline
# begins, and PostgreSQL streams the rest from the primary.
#
# An instance that has promised to ignore older terms (the file PROMISE) is a member of the cohort. It counts as a copy, so
# only its primary may change its data. The archive could make it diverge: with a history file, PostgreSQL refuses to start if
# its own WAL goes beyond the fork, and segments of a former primary would put it ahead of the next one. So a member gets
# - no history file, because it streams them from its primary. The exception is its promotion: it numbers its new timeline
#   after the newest one that it knows, and two timelines must not have the same number;
# - only WAL that its primary has too. The primary is asked each time, because PostgreSQL tries the archive before it streams
#   the history of a new primary.
# An instance that is being restored from a backup gets all files until it is consistent. A rewound one has its histories
# from its primary, and a newer one in the archive is that of an abandoned promotion.
#
# While this script runs, an instance is not promoted, and streams nothing. So a standby with consistent data does not wait
# for a repository that hangs, and it asks nobody for WAL that it has itself.
set -eu
PGDATA=$PWD
. "${0%/*}/lib.sh"
# A standby asks again. Any other recovery takes a code below 126 for the end of the archive.
[ ! -f recovery.signal ] || CODE_OF_UNKNOWN=255

find_newest_history

ask_primary() {
    PGCONNECT_TIMEOUT=5 psql -XwAt -d "$primary replication=true" -c "$1"
}

# Prints the history of the primary. Its own timeline ends before the segment in which it writes, which can be streamed.
primary_history() {
    primary=$(postgres -C primary_conninfo -D .) || return
    system=$(ask_primary IDENTIFY_SYSTEM) || return
    IFS='|' read -r _ timeline at _ <<END
$system
END
    if [ "$timeline" != 1 ]; then
        file=$(ask_primary "TIMELINE_HISTORY $timeline") || return
        echo "${file#*|}"
    fi
    echo "$timeline $(position_of $(($(bytes_of "$at") / SEGMENT * SEGMENT)))"
}

# True if the pooler has promised to ignore terms below a number.
has_promised() {
    [ -f "$PROMISE" ] || return 1
    while read -r key value || [ -n "$key" ]; do
        case $key$value in
        *\"revokedBelowTerm\":*[1-9]*) return 0 ;;
        esac
    done <"$PROMISE"
    return 1
}

is_consistent() {
    server_is ready || ! is_restoring
}

# True if a setting has a value. The last of its lines counts.
is_set() {
    setting=
    while read -r name _ value; do
        [ "$name" != "$1" ] || setting=$value
    done <postgresql.auto.conf
    [ -n "$setting" ] && [ "$setting" != "''" ]
}

# True while this instance is being promoted: it has synchronous standbys and no primary.
is_about_to_lead() {
    server_is ready && is_set synchronous_standby_names && ! is_set primary_conninfo
}

leave_out() {
    echo "$1 is left out: $2" >&2
    exit 1
}

# Prints the seconds that the repository gets for the file $1, or 0 for no limit.
time_limit() {
    if [ -f recovery.signal ] || ! is_consistent; then
        echo 0
    elif [ "${1%.history}" = "$1" ] && [ -s "$ARCHIVE_PATIENCE" ] && is_newer "$ARCHIVE_PATIENCE" 30; then
        cat "$ARCHIVE_PATIENCE"
    else
        echo 3
    fi
}

fetch() {
    seconds=$(time_limit "$1") code=0
    # After a failure, the repository is left alone for a round of PostgreSQL's attempts.
    [ "$seconds" = 0 ] || ! is_newer "$ARCHIVE_TIMEOUT" 7 || leave_out "$1" "the repository has just failed"
    timeout --foreground -s KILL "$seconds" ${WAL_PROCESSES:+sh "${0%/*}/prefetch.sh"} \
        pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-get "$1" "$2" || code=$?
    case $seconds/$code/$1 in
    0/*) ;;
    */137/* | */124/*)
        # A repository that is only slow gets more time, until the instance has caught up.
        [ "${1%.history}" != "$1" ] || echo $((seconds < 96 ? seconds * 2 : seconds)) >"$ARCHIVE_PATIENCE" || :
        touch "$ARCHIVE_TIMEOUT" || :
        leave_out "$1" "the repository has not delivered it in $seconds s"
        ;;
    */0/????????????????????????) [ "$seconds" = 3 ] || touch "$ARCHIVE_PATIENCE" || : ;;
    */[01]/*) ;;
    *) touch "$ARCHIVE_TIMEOUT" || : ;;
    esac
    return "$code"
}

# Fetches a segment, and keeps only what was written before the fork at the position $3.
fetch_until() {
    bytes=$(($3 - $(start_of "$1")))
    [ "$bytes" -gt 0 ] || leave_out "$1" "the timeline has ended by then"
    if [ "$bytes" -ge "$SEGMENT" ]; then
        fetch "$1" "$2"
        return
    fi
    # PostgreSQL replaces its own copy with the fetched one, and pg_rewind could not find out what to undo.
    ! goes_beyond "$1" "$3" || leave_out "$1" "this instance has WAL from after the fork, and needs a rewind"
    # The new primary archives its part of the segment under this name. This may be the only copy.
    fetch "$1" "$2" || fetch "$1.partial" "$2"
    echo "segment $1 ends after $bytes bytes, where the timeline was left" >&2
    truncate -s "$bytes" "$2"
    truncate -s "$SEGMENT" "$2"
}

# True if PostgreSQL should read its own copy of segment $1, which it tries only after this script. It opens a segment up to
# three times in one start. If it asks more often, that copy is incomplete.
prefers_own() {
    [ ! -f recovery.signal ] && has_segment "$1" || return 1
    # shellcheck disable=SC3013 # Each shell has this test.
    [ "$OWN_SEGMENTS" -nt postmaster.opts ] || true >"$OWN_SEGMENTS"
    case $(grep -cxF "$1" "$OWN_SEGMENTS") in
    0 | 1 | 2) echo "$1" >>"$OWN_SEGMENTS" ;;
    *) return 1 ;;
    esac
}

# pg_rewind asks for WAL of this instance that it has archived and removed, also from after the fork.
if [ -n "${IS_REWIND:-}" ]; then
    get_archived "$1" "$2"
    exit
fi

if [ -f backup_label ] && ! is_rewound; then
    touch "$COPIED"
    sync "$COPIED"
fi

is_member=
if has_promised && is_consistent; then is_member=yes; fi

case $1 in
*.history)
    if [ -n "$is_member" ] || is_rewound; then
        [ ! -e "pg_wal/$1" ] || exit 1
        is_about_to_lead || leave_out "$1" "a member of the cohort follows its primary only"
        is_newer "$ARCHIVE_TIMEOUT" 7 || look_for_takeover || touch "$ARCHIVE_TIMEOUT" || :
        fetch "$1" "$2"
        # PostgreSQL keeps no history of a timeline that it skips. But standbys ask for each, and cannot stream without it.
        { cp "$2" "$2.kept" && sync "$2.kept" && mv "$2.kept" "pg_wal/$1"; } || :
        exit
    fi
    ;;
# Segments are named by timeline, and by both halves of their number.
????????????????????????)
    [ -z "$is_member" ] || is_set primary_conninfo || leave_out "$1" "a member of the cohort has no primary to follow yet"
    ! prefers_own "$1" || exit 1
    if [ -n "$is_member" ]; then
        # The commits of a new primary wait until this instance streams again.
        if server_is ready && is_newer "$newest" 5; then leave_out "$1" "the primary has just sent its history"; fi
        history=$(primary_history) || leave_out "$1" "the primary does not answer"
    else
        history=$([ ! -f "$newest" ] || cat "$newest") || unknown 'its history'
    fi
    left=$(left_at "$(timeline_of "$1")" "$history")
    if [ -n "$left" ]; then
        fetch_until "$1" "$2" "$left"
        exit
    fi
    [ -z "$is_member" ] || leave_out "$1" "its timeline is not in the history of the primary"
    ;;
esac
fetch "$1" "$2"
