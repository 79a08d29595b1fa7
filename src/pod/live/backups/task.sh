# shellcheck shell=bash
# Controls a script that outlives its caller: start DIRECTORY ID SCRIPT ARGUMENTS..., or look DIRECTORY ID.
# A directory has one run. Both commands end a run with another id, and print "absent", "running" and the progress, or
# "ended CODE" and the output.
verb=$1 directory=$2 id=$3
shift 3
mkdir -p "$directory" && cd "$directory" || exit

# After a restart of the container, another process may have the number.
is_running() { read -r pid <process && grep -qaF "$directory" "/proc/$pid/cmdline"; } 2>/dev/null

supervise() {
    # The operator takes a run for dead after a silence, so it must be.
    while sleep 60; do [[ $(find polled -mmin -30) ]] || kill -KILL 0; done &
    nice bash script "$@" >output 2>&1
    echo "$?" >code
    kill -KILL 0
}

if [[ $verb == start || $id != "$(cat id 2>/dev/null)" ]]; then
    ! is_running || kill -KILL -- "-$pid"
    rm -rf ./*
fi
touch polled
if [[ $verb == start ]]; then
    printf %s "$1" >script && printf %s "$id" >id || exit
    # PostgreSQL 15 passes on its files and the connection of the session.
    for file in /proc/"$$"/fd/*; do
        number=${file##*/}
        ((number < 3)) || exec {number}>&-
    done
    # The run gets a process group of its own, which the signals for the session do not reach.
    set -m
    supervise "${@:2}" </dev/null >/dev/null 2>&1 &
    echo "$!" >process
    disown
fi
if is_running; then
    echo running
    if read -r size began 2>/dev/null <copying; then progress log "$size" "$began"; fi
elif [[ -s code ]]; then
    echo "ended $(<code)"
    cat output
else
    echo absent
fi
