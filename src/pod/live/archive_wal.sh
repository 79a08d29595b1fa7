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

[ -z "${OWN_SETTINGS:-}" ] || [ ! -e "${0%/*}/hand_over.sh" ] || is_owner || exit 1
[ ! -d "$PREFETCHED" ] || rm -rf "$PREFETCHED"

# The newest segment is left to PostgreSQL, so that `pg_stat_archiver` shows it.
if find_next "${asked##*/}"; then
    while name=$next && [ "$count" -lt "${WAL_PROCESSES:-1}" ] && [ -e "$STATUS/$name.ready" ] &&
        find_next "$name" && [ -e "$STATUS/$next.ready" ]; do
        further="$further pg_wal/$name" count=$((count + 1))
    done
fi
[ -n "$further" ] || exec "$@" "$asked"

[ "${PGBACKREST_COMPRESS_TYPE:-zst}" != zst ] || export PGBACKREST_COMPRESS_LEVEL=1
# Background jobs of a shell would ignore the signal of an immediate shutdown.
# shellcheck disable=SC2016
pushed=$(echo "$asked$further" | xargs -n 1 -P "$count" sh -c 'for file; do :; done; "$@" >&2 && echo "$file"' sh "$@")

is_pushed() {
    [ "${pushed#*"$1"}" != "$pushed" ]
}

# All files after a failed one stay in the queue. So a survey can tell them from those after a gap.
is_pushed "$asked" || exit 1
for file in $further; do
    is_pushed "$file" || break
    mv "$STATUS/${file##*/}.ready" "$STATUS/${file##*/}.done" || break
done
