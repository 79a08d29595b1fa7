#!/usr/bin/env bash
# Runs on a test node, and slows down the processes with a word that matches $1, so that they write about $2 bytes per second.
# A recovery need not write, so its reads count too, and each gets three times as many bytes.
# Prints a line when it has found new workers. When its input ends, they run freely again.
set -u

# Sets $bytes to what the workers of the pattern $1 have moved.
count() {
    bytes=0
    for pid in "${workers[@]}"; do
        { read -r _ fetched && read -r _ written; } <"/proc/$pid/io" || continue
        [[ $1 != postgres* ]] || written=$(((fetched + written) / 3 / ${#workers[@]}))
        bytes=$((bytes + written))
    done
}

pause() {
    read -r -t "$1" _
    [ $? -gt 128 ] || exit 0
}

workers=() known='' bytes=0 before=0 since=0 ran=0
trap 'kill -s CONT "${workers[@]}"' EXIT
# A worker may end at any time.
exec 2>/dev/null
# On a busy node, the workers would finish while this script waits for a core.
renice -n -20 -p $$ >/dev/null
while pause 0.05; do
    workers=()
    while IFS=/ read -r _ _ pid _; do
        # A standby that has opened goes on replaying.
        [[ $1 == postgres* && $(<"/proc/$pid/cwd/postmaster.pid") != *starting* ]] || workers+=("$pid")
    done < <(grep -lsxz "$1" /proc/[0-9]*/cmdline)
    for pid in $known; do [[ " ${workers[*]} " == *" $pid "* ]] || kill -s CONT "$pid"; done
    [ "${#workers[@]}" != 0 ] || { known='' && continue; }
    kill -s STOP "${workers[@]}"
    last=$bytes
    count "$1"
    # The short-lived children of a server have its name.
    if [ -z "$known" ] || ((bytes < last)); then
        before=$bytes since=$SECONDS ran=$SECONDS
        echo "${workers[*]}"
    fi
    known=${workers[*]}
    # pgBackRest gives up a connection that is silent for a minute.
    if ((bytes - before < $2 * (SECONDS - since + 1) || SECONDS - ran >= 30)); then
        ran=$SECONDS
        kill -s CONT "${workers[@]}"
        pause 0.005
        kill -s STOP "${workers[@]}"
    fi
done
