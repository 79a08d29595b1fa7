#!/bin/sh
# Runs in place of `pg_rewind --source-server CONNECTION …`.
#
# Before version 16, pg_rewind takes the timeline of its source from the last checkpoint. Soon after a promotion, that is an
# earlier timeline, and pg_rewind leaves data that never starts again.
#
# An orchestrator with an outdated view may rewind the new primary to the one that was just deposed, which would discard
# acknowledged commits. Such a source is on an earlier timeline, and no standby acknowledges its commits. The script then reports
# that nothing is to do, so that the pooler starts PostgreSQL again.
#
# Data that is partly rewound is unusable too, even if it starts. So a rewind outlives a caller that gives up, and the file
# UNFINISHED stays beside the data if it is aborted anyway. `pg_ctl` then starts no server, and `copy-data` replaces the data.
set -eu
PATH=${PATH#"${0%/*}:"}
UNFINISHED=$PGDATA.rewind

is_deposed() {
    theirs=$(psql -XwAt -d "$1" -c "select pg_catalog.left(pg_catalog.pg_walfile_name(pg_catalog.pg_current_wal_lsn()), 8)
        where not exists (select from pg_catalog.pg_stat_replication where sync_priority operator(pg_catalog.>) 0
            and pg_catalog.age(pg_catalog.now(), reply_time) operator(pg_catalog.<) '15 s')")
    # After a crash, a new timeline may have no checkpoint yet.
    own=$(LC_ALL=C pg_controldata "$PGDATA" | sed -n "s/^\(Latest checkpoint's TimeLineID\|Min recovery ending loc's timeline\): *//p" |
        sort -n | tail -n 1)
    [ -n "$theirs" ] && [ "$((0x$theirs))" -lt "${own:-0}" ]
}

if [ -e "$UNFINISHED" ]; then
    echo "an earlier rewind is still running, or was aborted" >&2
    exit 1
fi
if [ "${1-}" = --source-server ] && is_deposed "$2"; then
    echo "no rewind required: the source is a deposed primary"
    exit
fi
if [ "${1-}" = --source-server ] && [ "$(cat "$PGDATA/PG_VERSION")" -lt 16 ]; then
    psql -Xwq -d "$2" -c CHECKPOINT
fi
case " $* " in
*' --dry-run '*) exec pg_rewind "$@" ;;
esac
(
    : >"$UNFINISHED"
    sync "${PGDATA%/*}"
    code=0
    output=$(LC_ALL=C pg_rewind "$@" 2>&1) || code=$?
    if [ "$code" = 0 ]; then
        # pg_rewind removes this file. Without a caller that creates it again, the instance would start as a second primary.
        : >"$PGDATA/standby.signal"
        sync "$PGDATA"
    fi
    # pg_rewind changes nothing before it prints these words.
    if [ "$code" = 0 ] || [ "${output#*rewinding from}" = "$output" ]; then
        rm "$UNFINISHED"
        sync "${PGDATA%/*}"
    fi
    printf '%s\n' "$output"
    exit "$code"
) &
wait "$!"
