# shellcheck shell=sh
# Lets a standby log in to its primary after the password has changed, and then runs the rest of the command.
# The pooler writes the password file of replication only when it starts. libpq reads it for each connection.
# $1: the mounted password. $2: the password file. $3: the port of PostgreSQL.
password=$(tr -d '\r\n' <"$1")
# PostgreSQL logs each refused login, so there is at most one in ten seconds.
if [ -s "$2" ] && [ "*:*:*:*:$password" != "$(cat "$2")" ] &&
  now=$(($(date +%s) / 10)) && [ "$now" != "$(cat "$2.refused" 2>/dev/null)" ]; then
  umask 077
  printf '*:*:*:*:%s\n' "$password" >"$2.new"
  # PostgreSQL gets a changed password some time before or after the mounted file. A standby gets it with the WAL.
  if said=$(PGPASSFILE=$2.new PGCONNECT_TIMEOUT=3 psql -Xwq -h localhost -p "$3" -U postgres -c '\q' 2>&1); then
    mv "$2.new" "$2"
    rm -f "$2.refused" "$2.wrong"
  elif [ "${said#*password authentication failed}" != "$said" ]; then
    echo "$now" >"$2.refused"
    # This tells the operator that the pod was started with a wrong password.
    [ "$password" != "$(cut -d : -f 5- "$2")" ] || : >"$2.wrong"
  fi
  rm -f "$2.new"
fi
shift 3
exec "$@"
