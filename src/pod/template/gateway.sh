# shellcheck shell=sh
# Runs a gateway, and keeps passwords out of its log. Multigres v0.1.0 logs each statement that fails, and errors that quote it.
rm -f /dev/shm/log
mkfifo /dev/shm/log || exit
# Escaped characters are put aside, so that each quote ends a value. sed passes a line on at once only to its standard error.
LC_ALL=C sed -nE '/"msg":"[a-z ]*(query|handling message|connection error)/ {
    s/\\./\x01/g
    s/,"(query|plan)":"[^"]*"//g
    s/("error":"[^"\x01\x27]*)[\x01\x27][^"]*/\1[hidden]/
    s/\x01/?/g
}
w /dev/stderr' </dev/shm/log 2>&1 &
"$@" >/dev/shm/log &
gateway=$!
# The last lines must get through the filter.
finish() {
    wait "$gateway"
    code=$?
    wait
    exit "$code"
}
trap 'kill "$gateway"; finish' TERM INT
finish
