# shellcheck shell=sh
# Prints how far pgBackRest has copied. $1: its log, at level detail. $2: the size of the database in bytes. $3: its start,
# in seconds since 1970.
progress() {
    share=$(tail -n 200 "$1" 2>/dev/null | sed -n 's/.*, \([0-9]*\)\.\([0-9][0-9]\)%).*/\1\2/p' | tail -n 1 | sed 's/^0*//')
    echo "progress $(($2 * ${share:-0} / 10000)) $2 $(($(date +%s) - $3))"
}
