#!/bin/bash
# Archives and restores the same WAL of a bulk load with the scripts of 3f2164ad and with the agent, in turns. It needs
# multigres-agent, PostgreSQL, pgBackRest and the programs of bucket.py on the path, and a user other than root.
set -euo pipefail
here=$(dirname "$(realpath "$0")")
[[ -v BUCKET_SETTINGS ]] || exec "$here/bucket.py" "$0"
: "${SEGMENTS:=32}" "${TURNS:=2}" "${PROCESSES:=8}"
root=$(mktemp -d)
export PGDATA=$root/data/pg_data PGHOST=$root PGPORT=5432 PGUSER=postgres PGDATABASE=postgres LC_ALL=C
export MULTIGRES_AGENT_ROOT=$root WAL_PROCESSES=$PROCESSES
config=$root/data/pgbackrest/pgbackrest.conf
trap '(($? == 0)) || tail log; stop 2>/dev/null || :; rm -rf "$root"' EXIT
cd "$root"

sql() { psql -XqAt -v ON_ERROR_STOP=1 -c "$1"; }
start() { pg_ctl start -s -t 600 -l log -o "-c 'archive_command=${pushes-}' -c 'restore_command=${fetches-} %f %p'" "$@"; }
stop() { pg_ctl stop -s -m "${1:-immediate}"; }
backrest() { pgbackrest --stanza=multigres --config="$config" "$@" >>log; }

# Prints the seconds between the first lines of the log with $1 and with $2.
between() {
    awk "/$1/ && !from { from = \$1 } /$2/ { print \$1 - from; exit }" log
}

begin_with() {
    rm -rf "$PGDATA" log
    cp -a "$1" "$PGDATA"
    sync -f .
}

prepare() {
    mkdir -p etc/pgctld data/pgbackrest
    echo '{}' >etc/pgctld/agent.json
    for script in {lib,archive_wal,restore_wal,prefetch}.sh; do
        git -C "$here" show "3f2164ad:src/pod/live/$script" | sed "s|=/data/|=$root/data/|" >"etc/$script"
    done
    printf '%s\n' '[global]' compress-type=zst log-level-console=info {log,lock,spool}-path="$root" "$(<"$BUCKET_SETTINGS")" \
        '[multigres]' pg1-path="$PGDATA" >"$config"
    initdb --no-sync --data-checksums --auth=trust --username=postgres >log
    cat >>"$PGDATA/postgresql.conf" <<END
listen_addresses = ''
unix_socket_directories = '$root'
log_line_prefix = '%n '
max_wal_size = 16GB
autovacuum = off
archive_mode = on
END
    cp -a "$PGDATA" empty
    touch empty/recovery.signal
    start
    # Each unit of the scale writes about two thirds of a segment.
    pgbench --initialize --init-steps=t 2>>log
    pgbench --initialize --init-steps=g --scale=$((SEGMENTS * 3 / 2)) 2>>log
    sql 'drop table pgbench_accounts; create table the_end ()'
    last=$(sql 'select pg_walfile_name(pg_switch_wal())')
    stop fast
    mv "$PGDATA" loaded
}

archive() {
    begin_with loaded
    backrest --recurse repo-rm archive
    backrest --recurse repo-rm backup
    backrest --no-online stanza-create
    start
    timeout 600 sh -c "while [ -e '$PGDATA/pg_wal/archive_status/$last.ready' ]; do sleep 0.05; done"
    stop fast
    archived=$(between 'ready to accept' 'shutdown request')
}

restore() {
    begin_with empty
    start -o '-c archive_mode=off -c hot_standby=off' "$@"
    until grep -q 'ready to accept' log; do
        pg_ctl status >/dev/null
        sleep 0.5
    done
    sql 'table the_end'
    stop
    restored=$(between 'redo starts' 'redo done')
}

# Asks for each segment like a server whose replay takes no time.
fetch() (
    cd "$PGDATA"
    printf '%s\n' 0 "$PGDATA" 0 >postmaster.pid
    touch recovery.signal
    TIMEFORMAT=%R
    time for file in "$root"/loaded/pg_wal/archive_status/*.ready; do
        file=${file##*/}
        $fetches "${file%.ready}" fetched &>>"$root/log" && rm fetched || exit
    done
) 2>&1

prepare
echo "$(postgres -V), $(pgbackrest version), $(nproc) cores, WAL up to $last"
restore -o "-c 'restore_command=cp $root/loaded/pg_wal/%f %p'"
echo "local files: restored in $restored s"
for ((turn = 0; turn < TURNS; turn++)); do
    for mode in scripts agent; do
        pushes="multigres-agent archive-wal $PROCESSES %p" fetches="multigres-agent restore-wal $PROCESSES"
        if [[ $mode == scripts ]]; then
            pushes="sh $root/etc/archive_wal.sh %p pgbackrest --stanza=multigres --config=$config archive-push"
            fetches="sh $root/etc/restore_wal.sh"
        fi
        archive
        restore
        fetched=$(fetch)
        echo "mode $mode: archived in $archived s, fetched in $fetched s, restored in $restored s" | tee -a results
    done
done
awk 'function ratio(column) { return sum["agent:", column] / sum["scripts:", column] }
    { for (column = 5; column <= NF; column += 4) sum[$2, column] += $column }
    END { printf "the agent needs %.2f of the time to archive, %.2f to fetch and %.2f to restore\n", ratio(5), ratio(9), ratio(13) }' results
