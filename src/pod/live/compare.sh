# shellcheck shell=sh
# Fails, and says why, if an instance must not start because its data is older than the archive, or not the requested one. $1
# is `data` for a volume that had data, and `copy` for one that has just got a backup.
#
# Data that lacks archived WAL is usual for a standby or a former primary. It is a rolled-back database only if all instances
# lack it. So such data starts only while another instance runs, which has passed this check itself.
#
# $PEERS are the hosts of the voters, and $IS_NEW_COPY is a query for their $DATABASE. $TO_CATCH_UP has the fields that allow a
# replay, unless the shard has them. $REQUEST is the digest of `restoreFrom`. `copy_data.sh` explains $RETAINED and $OTHERS_SERVE.
# $REACHED has words POD=BYTES: the WAL that the operator has seen these standbys replay. For a new claim, that is more than any has.
set -eu
. "${0%/*}/lib.sh"
. "${0%/*}/stored.sh"
WORK=$VOLUME/compared
MARK=${0%/*}/mark_bucket.sh
export PGBACKREST_LOCK_PATH="$WORK" PGBACKREST_SPOOL_PATH="$WORK" PGBACKREST_LOG_LEVEL_FILE=off
KEEP='create the cluster again with another location for its backups'

refuse() {
    echo "$1"
    exit 1
}

# True if another voter runs that is no new copy of a backup. Such a copy has passed no check. Sets $others if there are other
# voters, $is_starting if one of them cannot tell yet, and $may_be_copy if those that run have only refused the question.
has_peer() {
    others='' is_starting='' may_be_copy=''
    [ -z "$OTHERS_SERVE" ] || return 0
    for host in $PEERS; do
        [ "${host%%.*}" != "$pod" ] || continue
        others=yes
        said=$(LC_ALL=C pg_isready -t 2 -h "$host" -p "$PORT" -U postgres -d postgres) || :
        case $said in *'accepting connections') ;; *'rejecting connections') is_starting=yes && continue ;; *) continue ;; esac
        # The password on this volume may be outdated, which must not stop the instance.
        said=$(PGPASSFILE=$PASSWORDS PGCONNECT_TIMEOUT=3 PGOPTIONS='-c search_path=pg_catalog -c statement_timeout=3s' \
            psql -XwAt -h "$host" -p "$PORT" -U postgres -d "$DATABASE" -c "$IS_NEW_COPY" 2>&1) || said="refused $said"
        case $said in
        refused*password*) may_be_copy=yes ;;
        # Only a primary keeps this role out.
        refused*pg_hba.conf*) may_be_copy='' && return ;;
        refused*) may_be_copy=yes ;;
        t | *"${NEWLINE}t") ;;
        *) may_be_copy='' && return ;;
        esac
    done
    [ -n "$may_be_copy" ]
}

# Gives absent voters 40 s, and starting ones ten minutes. Only one attempt waits, because the status shows no failure meanwhile.
await_peer() {
    rounds=300
    [ ! -e "$AWAITED_PEERS" ] || rounds=0
    until has_peer; do
        if [ -n "$is_starting" ]; then rounds=$((rounds - 1)); else rounds=$((rounds - 15)); fi
        [ -n "$others" ] && [ "$rounds" -ge 0 ] && sleep 2 && continue
        touch "$AWAITED_PEERS" || :
        return 1
    done
}

# Sets $newest to the newest segment of the archive, and $checksum to its checksum. False if the archive cannot be read.
read_archive() {
    newest=$(newest_archived) || return
    newest=${newest##*/} checksum=${newest#*-} checksum=${checksum%.*} newest=${newest%%-*}
}

# Sets $last to the newest segment that the data has begun.
find_last() {
    set --
    for file in "$PGDATA"/pg_wal/????????????????????????; do set -- "${file##*/}" "$@"; done
    for last; do ! has_segment "$last" || return 0; done
    last=
}

# True if the data lacks a part of the newest segment of the archive.
is_behind() {
    find_last
    [ -n "$newest" ] || return 1
    ! is_after "$newest" "$last" || return 0
    [ "$(timeline_of "$newest")" = "$(timeline_of "$last")" ] && has_segment "$newest" || return 1
    [ "$newest" = "$last" ] || [ ! -e "$PGDATA/standby.signal" ] || return 1
    own=$(sha1sum <"$PGDATA/pg_wal/$newest") || unknown "segment $newest"
    [ "$own" != "$checksum  -" ]
}

get() {
    mkdir -p "$WORK" && pgbackrest --log-level-console=off --log-level-stderr=error archive-get "$1" "$WORK/file"
}

# Sets $fork to the position at which the archive leaves the timeline of the data. It is empty if it does not, and 0 if it
# never had that timeline.
find_fork() {
    fork=
    [ "$(timeline_of "$newest")" != "$(timeline_of "$last")" ] || return 0
    get "${newest%????????????????}.history" && history=$(cat "$WORK/file") || return
    fork=$(left_at "$(timeline_of "$last")" "$history")
    fork=${fork:-0}
}

# Returns 0 if the archive continues the WAL of the data, 1 if the data has other WAL, and 2 if the archive cannot tell.
is_continued() {
    [ -n "$last" ] && find_fork || return 2
    start=$(start_of "$last")
    if [ -z "$fork" ] || [ "$fork" -ge $((start + SEGMENT)) ]; then
        get "$last" && fork=$(differs_at "$last" "$WORK/file") || return 2
        [ -n "$fork" ] || return 0
    fi
    # The first 24 bytes say how the segment continues the one before.
    [ "$fork" -ge $((start + 24)) ] && ! goes_beyond "$last" "$fork"
}

# The slots of a primary are dropped once it follows another one. A single instance is promoted again.
become_standby() {
    [ -e "$PGDATA/standby.signal" ] || for slot in "$PGDATA"/pg_replslot/*; do [ ! -d "$slot" ] || touch "$slot/of-primary"; done
    [ ! -e "$SINGLE" ] || : >"$SINGLE"
    touch "$PGDATA/standby.signal"
    sync "$PGDATA"
}

# Replays the archive. No WAL reaches this target, so the server ends without a promotion.
catch_up() {
    become_standby
    remove_stale_locks
    prune_overrides
    chmod 700 "$PGDATA"
    mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
    postgres -D "$PGDATA" -c listen_addresses= -c unix_socket_directories="$WORK" -c hot_standby=off -c archive_mode=off -c ssl=off \
        -c logging_collector=off -c recovery_target_lsn=FFFFFFFF/0 -c recovery_target_timeline="$(timeline_of "$newest")" \
        -c 'restore_command=pgbackrest archive-get %f "%p"' >&2 || :
    mv "$PGDATA/recovery.signal" "$PGDATA/standby.signal"
    sync "$PGDATA"
}

# Makes rolled-back data follow the others, and vote like a new copy.
note_rollback() {
    echo 'The volume was rolled back, so this instance starts as a standby.' >&2
    touch "$COPIED"
    sync "$COPIED"
    become_standby
}

# True if the WAL of the data is known to end before the byte $1.
ends_before() {
    find_last
    [ -n "$last" ] && [ "$1" -gt "$(start_of "$last")" ] || return 1
    [ "$1" -le $(($(start_of "$last") + SEGMENT)) ] || return 0
    said=$(LC_ALL=C pg_waldump --quiet --end="$(position_of "$1")" "$PGDATA/pg_wal/$last" 2>&1) && return 1
    case $said in
    *'error in WAL record'*) return 0 ;;
    # No record begins in this part of the segment, or the image lacks the program.
    *'could not find a valid record'* | *'pg_waldump: '*'not found') return 1 ;;
    esac
    unknown "segment $last: $said"
}

# A standby that only lags still has all WAL that it has ever replayed.
check_standby() {
    for reached in ${REACHED:-}; do
        if [ "${reached%=*}" = "$pod" ] && ends_before "${reached#*=}"; then note_rollback; fi
    done
}

# Only a primary writes its timeline. So if the archive has more of that, its volume was rolled back.
check_primary() {
    [ ! -e "$PGDATA/standby.signal" ] && ARCHIVE_SECONDS=3 read_archive && is_behind && [ -n "$last" ] && find_fork || return 0
    [ -z "$fork" ] || [ "$fork" -ge $(($(start_of "$last") + SEGMENT)) ] || return 0
    note_rollback
}

# Lets the instance start. If the one that runs may be a new copy, all other data may be as old as this, so it replays the archive first.
join_others() {
    check_primary
    if [ -n "$may_be_copy" ] && ARCHIVE_SECONDS=3 read_archive && is_behind && is_continued; then catch_up; fi
    exit 0
}

# Returns once the data has all that is archived, and ends the script if another instance runs.
settle() {
    tries=0
    until read_archive; do
        # The server of a backup volume may start at the same time. One that hangs is asked only once.
        [ $? = 137 ] || [ $((tries += 1)) -gt 3 ] || { sleep 3 && continue; }
        [ -z "$RETAINED" ] || refuse "its retained volume cannot be compared with the archive. Make the repository readable, or $KEEP"
        return 0
    done
    is_behind || return 0
    ! await_peer || join_others
    # A standby that was stopped before its primary lacks only the end of the last segment.
    [ -z "$TO_CATCH_UP" ] || { [ -z "$RETAINED" ] && [ -e "$PGDATA/standby.signal" ] && [ "$last" = "$newest" ]; } ||
        refuse "its volume was rolled back, or lacks commits that only the archive and a stopped instance have. To replay them, set $TO_CATCH_UP. To keep the older data, $KEEP"
    verdict=0
    is_continued || verdict=$?
    [ "$verdict" != 1 ] || refuse "its volume has other commits than the archive, so it waits for another instance. If none can start, $KEEP to keep the volume's commits, or without its data volumes to keep the archive's"
    [ "$verdict" != 0 ] || catch_up
    ! is_behind || refuse "the archive does not lead from its volume to segment $newest; see the log of this container. To restore the newest backup instead, create the cluster again without its data volumes"
}

pod=$(uname -n)
# A single instance promotes itself, so the standbys that it is about to get cannot make up for what it lacks.
[ ! -e "$SINGLE" ] || PEERS=
[ -n "$RETAINED" ] || ARCHIVE_SECONDS=10
if [ "$1" = copy ] || [ -e "$PGDATA/backup_label" ]; then
    # A copy replays the archive by itself. But once it runs, its shard no longer counts as new.
    case " ${RETAINED:-$pod} " in
    *" $pod "*) ;;
    *) await_peer || [ -z "$others" ] || refuse "it waits for an instance with a retained volume. See the pods $RETAINED" ;;
    esac
    exit 0
fi
# With this file, the data would be promoted.
[ ! -e "$PGDATA/recovery.signal" ] || mv "$PGDATA/recovery.signal" "$PGDATA/standby.signal"
trap 'rm -rf "$WORK"' EXIT
if [ -n "$RETAINED" ] && [ -n "$REQUEST" ] && [ -e "$MADE_BY" ] && ! has_line "$MADE_BY" -xF "$REQUEST"; then
    refuse 'its retained volume has the result of another restoreFrom. To restore anew, give the database another name. To keep this data, remove restoreFrom'
fi
check_standby
! has_peer || join_others
settle
# Until a shard has run, another cluster may own its bucket, and go on there.
if [ -n "$RETAINED" ] && [ -e "$MARK" ] && [ -e "${0%/*}/hand_over.sh" ]; then
    said=$(IS_NEW='' sh "$MARK" take) || refuse "$said"
    echo "$said" >&2
    settle
    said=$(IS_NEW='' sh "$MARK") || refuse "$said"
fi
