#!/usr/bin/env bash
# Counts what incremental backups and surveys ask of a bucket.
#
#     tests/bench/bucket.py tests/bench/upkeep.sh
#
# It needs multigres-agent, pgbackrest and the programs of PostgreSQL on the path, and a user other than root.
set -euo pipefail
work=$(mktemp -d)
trap 'pg_ctl stop -s -m immediate; rm -rf "$work"' EXIT
cd "$work"
export MULTIGRES_AGENT_ROOT=$work PGDATA=$work/data/pg_data PGHOST=$work/data/pg_sockets PGDATABASE=postgres
export PGBACKREST_CONFIG=$work/data/pgbackrest/pgbackrest.conf PGBACKREST_STANZA=multigres
mkdir -p data/pgbackrest "$PGHOST"
printf '%s\n' '[global]' "$(<"$BUCKET_SETTINGS")" repo1-bundle=y repo1-block=y archive-copy=y compress-type=zst start-fast=y \
    log-level-file=off "lock-path=$work/lock" '[multigres]' "pg1-path=$PGDATA" "pg1-socket-path=$PGHOST" >"$PGBACKREST_CONFIG"
initdb -N -k -A trust >/dev/null
pg_resetwal -l 000000010000100000000001 "$PGDATA" >/dev/null
pg_ctl start -s -l log -o "-h '' -k $PGHOST -c autovacuum=off -c archive_mode=on -c archive_command='pgbackrest archive-push %p'"
pgbackrest stanza-create
psql -q -c 'create table t as select md5(n::text) from generate_series(1, 1000000) n' -c 'vacuum freeze'

call() { base64 -w0 <<<"$1" | multigres-agent call >output; }

# Prints the title $1, and the cost of the work $2.
measure() {
    local attempt="{\"place\": \"bench\", \"id\": \"$EPOCHREALTIME\"}"
    : >"$BUCKET_REQUESTS"
    call "{\"Start\": [$attempt, $2]}"
    while grep -q '"Running"' output; do sleep 0.1 && call "{\"Look\": $attempt}"; done
    grep -q '"Done"' output || { cat output && exit 1; }
    awk -v title="$1" '{ read += $3 } END { printf "%s: %d requests, %d kB read\n", title, NR, read / 1000 }' "$BUCKET_REQUESTS"
}

backup() { measure "$1 backup" "{\"Backup\": {\"job\": \"$1$2\", \"creates\": false, \"options\": [\"--type=$1\"]}}"; }
survey() { measure "$1 of $directories directories" '{"Survey": [1, "InTurn"]}'; }

echo "database: $(du -sB1000 --exclude=pg_wal "$PGDATA" | cut -f 1) kB"
backup full 0
for turn in 1 2 3 4; do backup incr "$turn"; done

echo | pgbackrest repo-put segment
for directories in 30 300; do
    # Uploads would take an hour, so this copies an object among the files of minio.
    python3 - "$(dirname "$BUCKET_SETTINGS")/buckets/backups/bench" "$(<"$PGDATA/PG_VERSION")" "$directories" <<'PYTHON'
import pathlib, sys
root, version, count = sys.argv[1:]
segment = pathlib.Path(root, "segment/xl.meta").read_bytes()
for number in range((0x1000 - int(count)) * 256, 0x1000 * 256):
    name = f"00000001{number // 256:08X}{number % 256:08X}"
    path = pathlib.Path(f"{root}/archive/multigres/{version}-1/{name[:16]}/{name}-{'0' * 40}.zst")
    path.mkdir(parents=True, exist_ok=True)
    (path / "xl.meta").write_bytes(segment)
PYTHON
    rm -rf data/tasks
    while survey 'first survey' && grep -q '"is_partial":true' output; do :; done
    survey survey
done
