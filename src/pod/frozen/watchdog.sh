# shellcheck shell=sh
# Watches PostgreSQL from within its container, and runs pgctld. An exec probe costs the node far more than its command.
# $1: the socket of pgctld. $2 and $3: directory and port of PostgreSQL's socket.
# $4: the number of words of the check for hangs, which follows. It ignores further words: the command of pgctld.
socket=$1 directory=$2 port=$3 words=$4
shift 4

# pgctld lets pgBackRest's server listen only on IPv4. `::` serves both families. Link-local and loopback addresses do not count.
if grep -qsv '^fe[89ab]\|^0\{31\}1' /proc/net/if_inet6; then
  export PGBACKREST_TLS_SERVER_ADDRESS=::
fi

# As a container's first process, pgctld would reap its own children too early, and take a good `pg_rewind` or `pg_ctl`
# for a failed one. So this shell stays, and reaps orphans while it waits.
(
  shift "$words"
  exec "$@"
) &
pgctld=$!
trap 'kill -TERM "$pgctld"; wait "$pgctld"; exit $?' TERM INT

# `/ready` only asks if both sockets are open, which they also are while PostgreSQL recovers or hangs.
hide_while_unready() {
  while :; do
    if pg_isready -h "$directory" -p "$port" -t 2 -q; then
      [ -e "$socket" ] || mv "$socket.hidden" "$socket"
      sleep 2
    else
      [ ! -e "$socket" ] || mv "$socket" "$socket.hidden"
      sleep 1
    fi
  done
}

end_after_a_hang() {
  failures=0
  while [ "$failures" -lt 4 ]; do
    wait
    sleep 5 &
    if "$@"; then failures=0; else failures=$((failures + 1)); fi
  done
  echo "PostgreSQL has answered none of four checks in a row, so its container ends." >&2
  kill -TERM "$pgctld"
  sleep 5
  kill -KILL "$pgctld"
}

(
  # Debian's `pg_isready` on the path is a Perl script.
  postgres=$(command -v postgres) && PATH=${postgres%/*}:$PATH
  hide_while_unready 2>/dev/null &
  end_after_a_hang "$@" &
)
wait "$pgctld"
