# shellcheck shell=sh
# A real server that archives its WAL with the agent.
set -e
# shellcheck source=../prelude.sh
. "$TESTS/start/prelude.sh"
printf '%s\n' 'archive_mode = on' "archive_command = '$BUILT archive-wal 1 %p'" >>postgresql.conf

sql() {
    psql -XqAt -v ON_ERROR_STOP=1 -c "$1"
}

up() {
    pg_ctl start -s -l "$ROOT/log" "$@"
}

# The server archives its last segment before it ends.
down() {
    pg_ctl stop -s
}
