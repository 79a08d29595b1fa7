# shellcheck shell=sh
# Gives an instance without data the newest backup, and leaves the directory as a pooler of Multigres v0.1.0 would.
# $ADVICE says what to do without a backup. It is empty for a new shard, whose poolers then create the first one.
# $RETAINED lists the pods of a new shard whose volumes are older than the shard, and $HAD_DATA is set if one of them has served.
# $HAD_BACKUP is set after the first backup of the shard.
# $REPLACEABLE is the pod whose data the shard can do without.
set -eu
export PGDATA=/data/pg_data
. "${0%/*}/lib.sh"
export PGBACKREST_CONFIG=/dev/null PGBACKREST_STANZA=multigres PGBACKREST_PG1_PATH="$PGDATA"
export PGBACKREST_LOCK_PATH="$COPYING" PGBACKREST_SPOOL_PATH="$COPYING" PGBACKREST_LOG_PATH="$COPYING"

fail() {
    printf '%s\n' "$1" | tee "${LAST_WORDS:-/dev/termination-log}"
    exit 1
}

is_unfinished() {
    [ -d "$COPYING" ] || [ -f "$PGDATA/backup.manifest" ]
}

newest_backup() {
    backups | sed -n 's/ [0-9]* false$//p' | tail -n 1
}

# A shard counts as having data while its first backup still runs. Only one attempt waits for it, because the status shows no
# failure during an attempt.
awaited_backup() {
    [ ! -e "$AWAITED_BACKUP" ] || return 0
    : >"$AWAITED_BACKUP"
    end=$(($(date +%s) + 60))
    while sleep 2 && [ "$(date +%s)" -lt "$end" ]; do
        ! newest_backup | grep . || break
    done
}

# True if the pooler may create an empty database.
may_begin() {
    ! is_unfinished && [ -z "${HAD_BACKUP:-}${HAD_DATA:-}" ] || return 1
    # The status counts the data of a failed first backup as the shard's.
    [ ! -e "$OF_NEW_SHARD" ] || return 0
    [ -z "$ADVICE" ] || return 1
    [ -n "${RETAINED:-}" ] || return 0
    # The retained volumes may have data, unless this empty one is among them and has never waited for a backup.
    [ ! -e "$AWAITED_BACKUP" ] && echo " $RETAINED " | grep -qF " $(uname -n) "
}

copy() {
    newest=$(newest_backup)
    if [ -z "$newest" ] && may_begin; then
        : >"$OF_NEW_SHARD"
        exit 0
    fi
    newest=${newest:-$(awaited_backup)}
    if [ -z "$newest" ]; then
        why=$(pgbackrest info 2>&1 | sed -n 's/:$//; s/^ *status: error (\(.*\))/\1/p; s/.*\(Error]\|ERROR:\) //p' | tail -n 1)
        lost=${RETAINED:+. If it is lost, run kubectl multigres backup with --new-repository once the retained data of $RETAINED is served}
        fail "no backup can be read${why:+ ($why)}. ${ADVICE:-Make the repository readable$lost}"
    fi
    mkdir -p "$COPYING"
    # A pooler may have tried to start PostgreSQL on its partial copy.
    rm -f "$PGDATA/postmaster.pid"
    fetch --set="$newest" --type=standby --link-all --process-max=4 --log-level-console=info || {
        why=$(sed -n 's/:$//; s/.*ERROR: \[[0-9]*\]: //p' "$COPYING/multigres-restore.log" | tail -n 1)
        fail "backup $newest cannot be copied${why:+ ($why)}. Check the size of the data volume, and the repository. If the backup is damaged, take a full one"
    }
}

# Fails if the data does not fit the durability policy. See `single.sh`.
check_policy() {
    if [ -f "${0%/*}/single.sh" ]; then
        why=$(sh "${0%/*}/single.sh" check) || fail "${why:-its data could not be checked. See the log of this container}"
    elif [ -n "${OTHERS_SERVE:-}" ] && [ -f "$PGDATA/backup_label" ]; then
        # The backup may be from before the shard got standbys.
        rm -f "$SINGLE"
    elif [ -e "$SINGLE" ]; then
        fail "the data is that of a single instance. Create the database with one instance again, and then raise their number"
    fi
}

# Fails if the data may be older than the archive, or is not the requested one. See `compare.sh`.
compare() {
    [ ! -f "${0%/*}/compare.sh" ] || why=$(RETAINED=${RETAINED:-} OTHERS_SERVE=${OTHERS_SERVE:-} sh "${0%/*}/compare.sh" "$1") ||
        fail "${why:-its data could not be compared with the archive. See the log of this container}"
    rm -f "$AWAITED_PEERS"
}

# Makes the data an unfinished copy, of which pgBackRest replaces the files that differ.
discard() {
    mkdir -p "$COPYING"
    rm -f "$PGDATA/global/pg_control" "$PARTLY_REWOUND" "$UNREWINDABLE"
}

finish() {
    mkdir -p "$COPYING" "$PGDATA/multigres"
    heading='# Archive mode for pgbackrest backups'
    sed "/^[[:space:]]*archive_\(mode\|command\)/d; /^$heading/d" "$PGDATA/postgresql.auto.conf" >"$COPYING/settings"
    printf '%s\n' '' "$heading" "archive_mode = 'on'" \
        "archive_command = 'pgbackrest --stanza=multigres --config=/data/pgbackrest/pgbackrest.conf archive-push %p'" >>"$COPYING/settings"
    chmod 600 "$COPYING/settings"
    sync "$COPYING/settings"
    mv "$COPYING/settings" "$PGDATA/postgresql.auto.conf"
    echo initialized >"$INITIALIZED"
    rm -rf "$PGDATA/backup.manifest" "$OF_NEW_SHARD" "$AWAITED_BACKUP" "$COPYING"
}

[ ! -e "$BOOTSTRAPPING" ] || exit 0
if [ -e "$UNREWINDABLE" ] && [ "${REPLACEABLE:-?}" = "$(uname -n)" ] && [ -n "$(newest_backup)" ]; then
    echo 'No rewind has worked, so a backup replaces the data.'
    discard
fi
# The data of an aborted rewind counts as an unfinished copy.
if [ -e "$PARTLY_REWOUND" ]; then
    # Without its newest commits, the instance could help to elect a primary that lacks them too.
    [ -n "${OTHERS_SERVE:-}" ] ||
        fail "its rewind was aborted, and its data is replaced only while the other instances serve writes. Bring them back"
    discard
fi
files=
if [ -e "$PGDATA" ] && ! is_unfinished; then files=$(ls -A "$PGDATA"); fi

# A shell handles signals at once only in `wait`. The other processes end with the container.
trap 'exit 143' TERM INT
if [ -n "$files" ]; then
    check_policy
    compare data
    rm -f "$OF_NEW_SHARD"
else
    # pgBackRest writes this file last, so data that has it is never replaced.
    [ -e "$PGDATA/global/pg_control" ] || copy
    check_policy
    compare copy
    finish
fi &
wait "$!"
