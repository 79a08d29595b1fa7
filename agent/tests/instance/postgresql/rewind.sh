# shellcheck shell=sh
# Rewinds a former primary that has only archived the WAL since the fork, and whose stored `restore_command` is useless.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
printf '%s\n' 'wal_log_hints = on' 'wal_keep_size = 1GB' 'wal_retrieve_retry_interval = 200' >etc/pgctld/postgresql.conf
mkdir archive
stub pgbackrest "while [ \$# -gt 0 ] && [ \"\$1\" != archive-get ]; do shift; done; cp \"$ROOT/archive/\$2\" \"\$3\" 2>/dev/null"
sql() { psql -XAtq -v ON_ERROR_STOP=1 "$@"; }

start
sql -c 'create table rows (name text)' -c "alter system set restore_command = 'sh /nowhere'"
add_pod next
pg_basebackup --no-sync --checkpoint=fast -D next/data/pg_data
touch next/data/pg_data/standby.signal
in_pod next start
in_pod next pg_ctl promote -s
in_pod next sql -c "insert into rows values ('kept')"
sql -c "insert into rows values ('discarded')" -c 'select pg_switch_wal()' >/dev/null
"$LINKS/pg_ctl" stop -s >/dev/null
last=$(pg_controldata | sed -n 's/.*REDO WAL file: *//p')
for segment in "$PGDATA"/pg_wal/0*; do
    case ${segment##*/} in "$last") break ;; *) mv "$segment" archive ;; esac
done

rewind() { "$LINKS/pg_rewind" --source-server "host=$ROOT/next/data/pg_sockets" --target-pgdata "$PGDATA" "$@"; }
rewind --dry-run | grep -o 'servers diverged'
rewind -R --no-sync >said || cat said
grep -o Done said
ls data/rewound/notice
start
sql -c 'select name, pg_is_in_recovery() from rows' -c "select current_setting('restore_command') ~ 'restore-wal'"
