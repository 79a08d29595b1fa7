#!/bin/bash
# Takes plain and encrypted full backups of the same database, in turns. It needs PostgreSQL and pgBackRest on the path, and a
# user other than root.
set -euo pipefail
: "${SCALE:=40}" "${TURNS:=5}"
root=$(mktemp -d)
export PGDATA=$root/data PGHOST=$root PGUSER=postgres LC_ALL=C
export PGBACKREST_CONFIG=/dev/null PGBACKREST_STANZA=multigres PGBACKREST_PG1_PATH=$PGDATA PGBACKREST_LOCK_PATH=$root
export PGBACKREST_LOG_LEVEL_FILE=off PGBACKREST_COMPRESS_TYPE=zst PGBACKREST_PROCESS_MAX=4 PGBACKREST_REPO1_PATH=$root/repository
trap 'pg_ctl stop -s -m immediate 2>/dev/null || :; rm -rf "$root"' EXIT

# Prints the seconds of a backup into a new repository.
backup() {
    rm -rf "$root/repository"
    pgbackrest --no-online stanza-create
    sync -f "$root"
    TIMEFORMAT=%R
    { time pgbackrest --no-online --type=full --repo1-retention-full=1 backup; } 2>&1
}

initdb --no-sync --data-checksums --auth=trust --username=postgres >/dev/null
pg_ctl start -s -l "$root/log" -o "-c listen_addresses= -c unix_socket_directories=$root"
# Digests compress to about half. Only what is left gets encrypted.
psql -Xq -c "create table digests as select md5(n::text) || md5(n || '.') from generate_series(1, $SCALE * 100000) n" -c vacuum
pg_ctl stop -s
echo "$(pgbackrest version), $(nproc) cores, $(du -sh "$PGDATA/base" | cut -f 1)"
for ((turn = 0; turn < TURNS; turn++)); do
    plain=$(backup)
    encrypted=$(PGBACKREST_REPO1_CIPHER_TYPE=aes-256-cbc PGBACKREST_REPO1_CIPHER_PASS=key backup)
    echo "$plain $encrypted" | awk '{ printf "%.2f: plain %s s, encrypted %s s\n", $2 / $1, $1, $2 }' | tee -a "$root/results"
done
echo "median: $(sort -n "$root/results" | sed -n "$(((TURNS + 1) / 2))p")"
