# shellcheck shell=sh disable=SC2016,SC2034 # The cases use the variables, and the stubs expand their own.
# Runs the containers of a restore.
# shellcheck source=/dev/null
. "$TESTS/backups/repository.sh"
STATE=$ROOT/data/restore
mkdir -p "$STATE"
echo 'local all all scram-sha-256' >etc/pgctld/pg_hba_template.conf
printf '%s\r\n' "it's %s \\c" >var/run/secrets/multigres/password
BACKUP='{"job": "restore-8a3f-new", "annotations": {"shard": "0-inf"}}'

# Prints an adoption of the database $1 as $2, for the request $3.
adoption() {
    printf '{"sourceDatabase": "%s", "database": "%s", "request": %s,' "${1:-shop}" "${2:-orders}" "${3:-null}"
    printf '"statements": "alter role postgres set work_mem = 777",'
    printf '"rule": {"coordinator": "a_restore", "policy": "AT_LEAST_2", "quorum": "N", "copies": 2}}'
}

# Runs the container with the part $1, and prints its exit code and its last words.
job() {
    settings "{\"part\": $1, \"walProcesses\": 1, \"memoryBytes\": ${MEMORY:-null}}"
    multigres-agent restore >&2
    echo "$? $(cat dev/termination-log)"
}

# Marks steps as done.
skip() {
    for step; do touch "$STATE/$step.done"; done
}

# Empties the volume of the Job, as for a new one.
again() {
    rm -rf "$STATE" "$PGDATA/postmaster.pid"
    mkdir "$STATE"
}

[ -z "${REAL-}" ] || return 0
noted 'max_prepared_xacts setting' 0
printf '1\t0/4000000\twhy\n' >"$PGDATA/pg_wal/00000002.history"
# The server logs the file `logs`, and exits at once if the file `exits` exists. It is ready once the file `replays` succeeds.
touch logs replays
stub postgres 'cd "$ROOT"; [ "$1" != -C ] || exec cat "$2"
until sh replays; do sleep 0.01; done; echo ready >>"$PGDATA/postmaster.pid"; sleep 60; exit'
stub pg_ctl 'cd "$ROOT"; echo "$*" >>controlled; [ "$1" = start ] || exec rm "$PGDATA/postmaster.pid"
cat logs >>data/restore/postgresql.log; [ ! -e exits ] || exit 1
sh -c "echo \$\$ >$PGDATA/postmaster.pid; exec postgres" &
until grep -qsx postgres "/proc/$!/comm"; do sleep 0.01; done'
