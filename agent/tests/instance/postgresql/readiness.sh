# shellcheck shell=sh
# Prints the answers of pg_isready and of the agent in each state of a server.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
ask() {
    real=0 own=0
    pg_isready -q -p 5432 -U pg_isready -t "$2" || real=$?
    "$LINKS/pg_isready" -h "$PGHOST" -p 5432 -U postgres -d postgres -t "$2" || own=$?
    echo "$1 $real $own"
}

pg_ctl start -s -l log
read -r server <"$PGDATA/postmaster.pid"
psql -Xq -c '\! touch connected' -c 'select pg_sleep(600)' 2>/dev/null &
await test -e connected
for method in scram-sha-256 reject; do
    echo "local all all $method" >"$PGDATA/pg_hba.conf"
    kill -HUP "$server"
    sleep 0.2
    ask "$method" 30
done
kill -STOP "$server"
ask hanging 1
kill -CONT "$server"
# The server waits for the session.
kill -TERM "$server"
until grep -q stopping "$PGDATA/postmaster.pid"; do sleep 0.05; done
ask stopping 30
kill -INT "$server"
while [ -e "$PGDATA/postmaster.pid" ]; do sleep 0.05; done
ask stopped 30
