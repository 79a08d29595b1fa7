# shellcheck shell=sh
# Lays out the container of PostgreSQL in the current directory, and enters its data. The agent is `multigres-agent` on the
# path, and $LINKS has the links with which it stands in for the programs of PostgreSQL.
export ROOT="$PWD" PGDATA="$PWD/data/pg_data" LINKS="$PWD/agent/postgres" LANG=C
POD=$(uname -n)
export POD
mkdir -p stubs dev etc/pgctld run/settings var/run/secrets/multigres data/pgbackrest data/pg_sockets "$LINKS" agent/pooler
for name in initdb pg_ctl pg_isready pg_rewind psql ../pooler/pgbackrest ../multigres-agent; do
    ln -s "$BUILT" "$LINKS/$name"
done

# Replaces the program $1 by the script $2.
stub() {
    printf '#!/bin/sh\n%s\n' "$2" >"$ROOT/stubs/.next"
    chmod +x "$ROOT/stubs/.next"
    mv "$ROOT/stubs/.next" "$ROOT/stubs/$1"
}

# Replaces the facts by the JSON in $1. Missing fields have their defaults.
facts() {
    printf '%s\n' "$1" >"$ROOT/etc/pgctld/.next"
    mv "$ROOT/etc/pgctld/.next" "$ROOT/etc/pgctld/agent.json"
}

# Gives the container the settings in $1, as JSON.
settings() {
    export MULTIGRES_AGENT="$1"
}

# Writes the header of the segment with timeline $1 and number $2.
segment() {
    printf '12345678\0\0\0%b\0\0\0\0' "\\0$(printf %o "$2")" >"$PGDATA/pg_wal/$(printf %08X "$1" 0 "$2")"
}

# Adds a line to the output of the stub of pg_controldata.
noted() {
    echo "$1:    $2" >>"$ROOT/control"
}

await() {
    until "$@"; do sleep 0.01; done
}

facts '{"database": "postgres"}'
settings '{"walProcesses": 1}'
PATH=$ROOT/stubs:$ROOT/agent:$PATH
if [ -n "${REAL_DATA-}" ]; then
    # The agent prefers the directory of the server, so this lets stubs replace the real programs, which are in $REAL.
    ln -s "$REAL/postgres" stubs/
    cp -a "$REAL_DATA" "$PGDATA"
    export PGHOST="$ROOT/data/pg_sockets" PGUSER=postgres
    sed -i "s|^unix_socket_directories.*|unix_socket_directories = '$PGHOST'|; /tested.conf/d" "$PGDATA/postgresql.conf"
else
    mkdir -p "$PGDATA/pg_wal/archive_status" "$PGDATA/global"
    touch control "$PGDATA/postgresql.conf" "$PGDATA/postgresql.auto.conf"
    echo 17 >"$PGDATA/PG_VERSION"
    stub postgres 'exit 1'
    stub pg_controldata "cat $ROOT/control"
fi
mkdir -p "$PGDATA/multigres"
cd "$PGDATA" || exit
