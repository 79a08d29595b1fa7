#!/bin/sh
# PostgreSQL's archive_command: pushes the file $1 with the command in the further arguments. If more segments wait, it pushes
# $WAL_PROCESSES at once. PostgreSQL skips those that are marked as done.
#
# pgBackRest's asynchronous mode does not fit. Its daemon outlives the server, so it reads files that a rewind replaces. It
# keeps old keys for a whole backlog, needs room on a full volume, and acknowledges a file that is queued again without a push.
set -u
PGDATA=$PWD
. "${0%/*}/lib.sh"
STATUS=pg_wal/archive_status
asked=$1 further='' count=1
shift

# Fails once another cluster has taken the bucket over. That one waits for longer than an answer counts here.
is_owner() {
    IFS=. read -r now _ </proc/uptime || return
    [ -e "$TAKEN_OVER" ] || [ ! -s "$OWN_SETTINGS/owned" ] ||
        { read -r since <"$OWN_SETTINGS/owned" && [ $((now - since)) -lt 30 ] && return; }
    sh "${0%/*}/hand_over.sh" >&2 && echo "$now" >"$OWN_SETTINGS/owned"
}

# True if the file $1 is of an earlier timeline, and restores can do with the different copy that the archive has. Rewinds and
# promotions leave such files, with other bytes after their last record. Each would stop the archive for good.
is_superfluous() (
    segment=${1%.partial} copy=$ARCHIVED_COPY/$1
    find_newest_history
    { [ "${#segment}" = 24 ] && [ -s "$newest" ]; } || exit 1
    [ "$(timeline_of "$segment")" -lt "$(timeline_of "${newest##*/}")" ] || exit 1
    { history=$(cat "$newest") && left=$(left_at "$(timeline_of "$segment")" "$history"); } || unknown 'its history'
    # A later timeline has its own copy of the segment in which it begins.
    if [ "$segment" != "$1" ] || [ "${left:-0}" -lt $(($(start_of "$segment") + SEGMENT)) ]; then exit 0; fi
    trap 'rm -rf "$ARCHIVED_COPY"' EXIT
    # The archived copy must be complete, and have each record of this one.
    mkdir -p "$ARCHIVED_COPY" && get_archived "$1" "$copy" >&2 &&
        pg_waldump --quiet "$copy" && at=$(differs_at "$1" "$copy") && [ -n "$at" ] && ! goes_beyond "$1" "$at"
)

[ -z "${OWN_SETTINGS:-}" ] || [ ! -e "${0%/*}/hand_over.sh" ] || is_owner || exit 1
[ ! -d "$PREFETCHED" ] || rm -rf "$PREFETCHED"

# The newest segment is left to PostgreSQL, so that `pg_stat_archiver` shows it.
if find_next "${asked##*/}"; then
    while name=$next && [ "$count" -lt "${WAL_PROCESSES:-1}" ] && [ -e "$STATUS/$name.ready" ] &&
        find_next "$name" && [ -e "$STATUS/$next.ready" ]; do
        further="$further pg_wal/$name" count=$((count + 1))
    done
fi

[ -z "$further" ] || [ "${PGBACKREST_COMPRESS_TYPE:-zst}" != zst ] || export PGBACKREST_COMPRESS_LEVEL=1
# Background jobs of a shell would ignore the signal of an immediate shutdown.
# shellcheck disable=SC2016
codes=$(echo "$asked$further" | xargs -n 1 -P "$count" sh -c 'for file; do :; done; "$@" >&2; echo "$file=$?;"' sh "$@")

# Prints the code of the push of the file $1, or 1 if that did not end. PostgreSQL would not count a code above 125 as a failure.
code_of() {
    code=${codes#*"$1="}
    if [ "$code" != "$codes" ] && [ "${code%%;*}" -le 125 ]; then echo "${code%%;*}"; else echo 1; fi
}

# All files after a failed one stay in the queue. So a survey can tell them from those after a gap.
code=$(code_of "$asked")
if [ "$code" != 0 ]; then
    { [ "$code" = "$OTHER_CHECKSUM" ] && is_superfluous "${asked##*/}"; } || exit "$code"
    echo "${asked##*/} is skipped: the archive has a different copy, and restores do not need this one" >&2
fi
for file in $further; do
    [ "$(code_of "$file")" = 0 ] || break
    mv "$STATUS/${file##*/}.ready" "$STATUS/${file##*/}.done" || break
done
