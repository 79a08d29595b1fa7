#!/usr/bin/env bash
# Counts what incremental backups and surveys ask of a bucket, in turns with the scripts of an earlier commit.
#
#     tests/bench/bucket.py tests/bench/upkeep.sh
#
# It needs pgbackrest and the programs of PostgreSQL on the path, and a user other than root.
set -euo pipefail
sources=$(realpath "$(dirname "$0")/../..") earlier=3468b493 work=$(mktemp -d)
trap 'pg_ctl stop -s -m immediate; rm -rf "$work"' EXIT
cd "$work"
export PGDATA=$work/pg_data PGHOST=$work PGDATABASE=postgres
export PGBACKREST_CONFIG=$work/pgbackrest/pgbackrest.conf PGBACKREST_STANZA=multigres
mkdir pgbackrest "$earlier" now
for script in backup survey; do
    files=(backups/{prelude,"$script"}.sh)
    git -C "$sources" show "${files[@]/#/$earlier:src/topology/}" | sed "s|/data/|$work/|g" >"$script-$earlier"
    sed "s|/data/|$work/|g" "$sources/src/pod/live/backups/space.sh" "${files[@]/#/$sources/src/pod/live/}" >"$script-now"
done
printf '%s\n' '[global]' "$(<"$BUCKET_SETTINGS")" repo1-bundle=y repo1-block=y archive-copy=y compress-type=zst start-fast=y \
    log-level-file=off "lock-path=$work/lock" '[multigres]' "pg1-path=$PGDATA" "pg1-socket-path=$work" >"$PGBACKREST_CONFIG"
initdb -N -k -A trust >/dev/null
pg_resetwal -l 000000010000100000000001 "$PGDATA" >/dev/null
pg_ctl start -s -l log -o "-h '' -k $work -c autovacuum=off -c archive_mode=on -c archive_command='pgbackrest archive-push %p'"
pgbackrest stanza-create
psql -q -c 'create table t as select md5(n::text) from generate_series(1, 1000000) n' -c 'vacuum freeze'

# Prints the title $1, and the cost of version $2 of script $3.
measure() (
    cd "$2" && rm -rf ./* && : >"$BUCKET_REQUESTS"
    bash "../$3-$2" "${@:4}" >output
    awk -v title="$1, $2" '{ read += $3 } END { printf "%s: %d requests, %d kB read\n", title, NR, read / 1000 }' "$BUCKET_REQUESTS"
)

echo "database: $(du -sB1000 --exclude=pg_wal "$PGDATA" | cut -f 1) kB"
measure 'full backup' now backup full false --type=full
for turn in 1 2; do
    for version in "$earlier" now; do measure 'incremental backup' "$version" backup "$version$turn" false --type=incr; done
done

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
    rm -f now/.listed
    while measure "first survey of $directories directories" now survey 00000001.history; grep -q 'coverage partial' now/output; do :; done
    for version in "$earlier" now; do measure "survey of $directories directories" "$version" survey 00000001.history; done
    diff <(sort "$earlier/output") <(grep -v ^coverage now/output | sort)
done
