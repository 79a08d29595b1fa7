#!/bin/sh
# Stands for its arguments, `pgbackrest STANZA CONFIG archive-get NAME TARGET`. While a server asks for one segment after
# another, this fetches the next $WAL_PROCESSES in the background.
#
# Only complete segments are kept. Each other answer comes from the command itself, which replaces this process. So its exit
# code and the caller's time limit apply as without this script. In pgBackRest's asynchronous mode before 2.59, a request
# can time out behind those for a former timeline, which ends a recovery early.
set -u
PGDATA=$PWD
. "${0%/*}/lib.sh"
# Segments for which the volume must have room.
ROOM=64
asked=$5 target=$6

has_room() {
    free=$(stat -f -c '%a * %S' .) && [ $((${free:-0} / SEGMENT)) -ge "$ROOM" ]
}

# Starts to fetch the segment $next. Its lock is held until that has ended. The lock of a single instance is not inherited.
start() (
    exec >/dev/null 2>&1 8>"$spool/$next.lock" 9>&-
    flock -n 8 || return
    {
        part=$spool/$next.$$
        timeout --foreground -s KILL 60 "$1" "$2" "$3" "$4" "$next" "$part" && exec mv "$part" "$spool/$next"
        rm -f "$part"
    } &
)

find_next "$asked" || exec "$@"
# Nothing is taken from an earlier server, which may have had other data or another repository.
{ read -r pid && read -r _ && read -r started; } <postmaster.pid || exec "$@"
spool=$PREFETCHED/$pid-$started last='' expected=''
[ ! -f "$spool/asked" ] || read -r last expected <"$spool/asked"
if [ "$asked" != "$last" ] && [ "$asked" != "$expected" ]; then
    rm -rf "$PREFETCHED"
    mkdir -p "$spool"
fi
echo "$asked $next" >"$spool/asked"

# A repeated request neither starts a download, nor waits again for one that may hang.
if [ "$asked" = "$expected" ]; then
    count=0
    has_room || count=$WAL_PROCESSES
    while [ $((count += 1)) -le "$WAL_PROCESSES" ]; do
        [ -e "$spool/$next.lock" ] || start "$@"
        find_next "$next"
    done
    rm -f "$spool/$last"*
    [ -e "$spool/$asked" ] || flock "$spool/$asked.lock" true >/dev/null 2>&1 9>&-
fi
mv "$spool/$asked" "$target" 2>/dev/null || exec "$@"
