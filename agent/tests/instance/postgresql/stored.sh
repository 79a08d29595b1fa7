# shellcheck shell=sh
# Stores values with `ALTER SYSTEM`, starts servers as pods do, and prints the names that are left.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
printf '%s\n' 'logging_collector = on' 'wal_log_hints = on' 'wal_keep_size = 1GB' >etc/pgctld/postgresql.conf

sql() { psql -XAtq -v ON_ERROR_STOP=1 "$@"; }
store() { for value; do sql -c "alter system set $value"; done; }
left() {
    echo "$1: $(sql -c "select coalesce(string_agg(name, ' ' order by name), 'none') from pg_file_settings
        where sourcefile like '%.auto.conf' and name !~ '^(archive_|primary_conninfo|restore_command|synchronous_)'")"
}
own() { grep -aE '^(archive_|primary_conninfo|restore_command|synchronous_)' "$PGDATA/postgresql.auto.conf"; }

start
store 'archive_mode = on' "archive_command = 'true'" "archive_timeout = '5min'" "restore_command = 'false'" \
    'synchronous_commit = on' "synchronous_standby_names = ''" "primary_conninfo = ''"
own >before
inspect read_at_start | grep -ow 'shared_buffers\|work_mem'
# This value is in Latin-1.
printf "app.key = 'secret\344'\n" >>"$PGDATA/postgresql.auto.conf"
store "work_mem = '7MB'" "shared_preload_libraries = 'a,b'" '"Shared_Buffers" = 1000000000' "recovery_target_name = 'a'" \
    "recovery_target_xid = '9'" 'wal_level = minimal' "log_directory = '/nowhere/log'" "session_preload_libraries = 'nowhere'"
restart
left 'read at a start'
for value in 'ssl = on' "max_wal_size = '2MB'"; do
    store "work_mem = '7MB'" "$value"
    restart
    left "$value"
    grep -c secret said || :
done
own | cmp - before

# The pod has got the value from an earlier release.
store 'max_prepared_transactions = 2'
pg_ctl restart -s -l log -o ''
sql -c 'begin' -c 'create table kept ()' -c "prepare transaction 'kept'"
restart
left "prepared $(sql -c 'select gid from pg_prepared_xacts')"

store "work_mem = '7MB'" "shared_preload_libraries = 'a,b'"
add_pod copy
pg_basebackup --no-sync --checkpoint=fast -D copy/data/pg_data
source=$PGHOST
of_copy() {
    touch "$PGDATA/standby.signal"
    start
    left 'a copy'
    pg_ctl promote -s
    sql -c 'create table diverged ()'
    pg_ctl stop -s
    sql -h "$source" -c 'create table other ()'
    pg_rewind --no-sync --write-recovery-conf --source-server="host=$source" --target-pgdata="$PGDATA" 2>said
    grep -c '^work_mem\|^shared_preload' "$PGDATA/postgresql.auto.conf"
    start
    left rewound
}
in_pod copy of_copy
