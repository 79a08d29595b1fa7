# shellcheck shell=sh
# Prints the answers of pg_isready and of the script $1 in each state of a running server, whose socket is in $PGHOST.
script=$1
ask() {
  pg_isready -q -p 5432 -U pg_isready -t "$2"
  real=$?
  perl "$script" "${3:-ask}" "$PGHOST" 5432 "$2"
  echo "$1 $real $?"
}
read -r server <"$PGDATA/postmaster.pid"

for method in scram-sha-256 reject; do
  echo "local all all $method" >"$PGDATA/pg_hba.conf"
  kill -HUP "$server"
  sleep 0.2
  ask "$method" 30
done
kill -STOP "$server"
ask hanging 1 watch
kill -CONT "$server"
# The server waits for the session of the caller.
kill -TERM "$server"
until grep -q stopping "$PGDATA/postmaster.pid"; do sleep 0.05; done
ask stopping 30 watch
kill -INT "$server"
while [ -e "$PGDATA/postmaster.pid" ]; do sleep 0.05; done
ask stopped 30
