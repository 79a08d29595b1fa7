# Lets a standby log in to its primary after the password has changed, and then runs the rest of the command.
# The pooler writes the password file of replication only when it starts. libpq reads it for each connection.
# $1: the mounted password. $2: the password file. $3 and $4: directory and port of PostgreSQL's socket.
line="*:*:*:postgres:$(tr -d '\r\n' <"$1")"
# PostgreSQL logs each refused login, so there is at most one in a minute.
if [ -s "$2" ] && [ "$line" != "$(cat "$2")" ] && [ "$(date +%R)" != "$(cat "$2.refused" 2>/dev/null)" ]; then
  umask 077
  printf '%s\n' "$line" >"$2.new"
  # PostgreSQL gets a changed password some time before or after the mounted file. A standby gets it with the WAL.
  if PGPASSFILE=$2.new PGCONNECT_TIMEOUT=3 psql -Xwq -h "$3" -p "$4" -U postgres -c '\q' 2>/dev/null; then
    mv "$2.new" "$2"
    rm -f "$2.refused"
  else
    rm "$2.new"
    date +%R >"$2.refused"
  fi
fi
shift 4
exec "$@"
