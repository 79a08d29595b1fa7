# shellcheck shell=sh
# Adds the helpers of the scenes in this directory, and an empty archive.
export PGDATABASE=postgres
SOURCE=$TESTS/../../src
cd "$ROOT" || exit
touch etc/pgctld/postgresql.conf
echo word >var/run/secrets/multigres/password
stub pgbackrest 'exit 1'
echo 'create role multigres_pooler superuser login' | postgres --single postgres >/dev/null 2>&1
set -eu

# Starts the server as pgctld does.
start() {
    "$LINKS/pg_ctl" start -s -o "-k $PGHOST" 2>"$ROOT/said" >/dev/null || ! cat "$ROOT/said" "$PGDATA/../postgresql.log"
}

restart() {
    pg_ctl stop -s && start
}

# Prints the field $1 of the operator's inspection.
inspect() {
    psql -XAtq -c "select ($(sed '/^ *--/d' "$SOURCE/components/postgres/inspection.sql"))->'$1'"
}

# Lays out the further pod $1, which has no data yet.
add_pod() {
    mkdir -p "$ROOT/$1/data/pg_sockets" "$ROOT/$1/data/pgbackrest" "$ROOT/$1/run/settings"
    cp -a "$ROOT/agent" "$ROOT/etc" "$ROOT/var" "$ROOT/$1"
}

# Runs the further arguments in that pod.
in_pod() (
    export MULTIGRES_AGENT_ROOT="$ROOT/$1" PGDATA="$ROOT/$1/data/pg_data" PGHOST="$ROOT/$1/data/pg_sockets"
    LINKS=$ROOT/$1/agent/postgres
    shift
    "$@"
)
