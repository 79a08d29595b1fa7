# shellcheck shell=sh
# Runs a real server under `instance.sh`, and prints the log of its container and that on its volume. $SOURCE is the directory src.
set -eu
PGDATA=${PGDATA%/} here=${0%/*}
cd "${PGDATA%/*}"
mkdir etc own pg_sockets
for file in lib.sh stored.sh instance.sh copy_log.pl; do cp "$SOURCE/pod/live/$file" etc; done
cp "$SOURCE/pod/live/pg_ctl.sh" etc/pg_ctl
chmod +x etc/pg_ctl
touch etc/refresh.sh etc/postgresql.conf socket
export OWN_SETTINGS="$PWD/own" POSTGRESQL_LOG="$PWD/postgresql.log" READINESS_SOCKET="$PWD/socket"
export PGHOST="$PWD/pg_sockets" PGUSER=postgres PGDATABASE=postgres
printf '%s\n' "unix_socket_directories = '$PGHOST'" "log_line_prefix = '%m [%p] it''s %q%u@%d '" >"$PGDATA/tested.conf"
setsid sh "$PWD/etc/instance.sh" sh -c 'pg_ctl start -s && touch started && exec sleep 600' >container 2>&1 &
container=$!
trap 'pg_ctl stop -s -m immediate; kill -KILL -$container' EXIT
await() { timeout 60 sh -c "until $1; do sleep 0.1; done"; }
await 'test -e started'

psql -Xq -f "$here/statements.sql" >/dev/null 2>&1
{
    printf "do \$\$ declare word text := 'hunter2'; begin /* "
    head -c 2000000 /dev/zero | tr '\0' x
    printf ' password '
    head -c 2000000 /dev/zero | tr '\0' x
    printf " */ raise 'long'; perform 'hunter2'; end \$\$;\nselect the_end;\n"
} | psql -Xq 2>/dev/null
await 'grep -q "select the_end" postgresql.log'
sed -n 's/^postgresql://p' container | cmp - postgresql.log
cat container
