# shellcheck shell=sh
# Keeps the pooler of a primary running until the operator has handed over.
# $1: the port of PostgreSQL. $2: its data. $3: seconds at most until it is a standby, and as many until it follows.
[ -e "$2/standby.signal" ] || connected "$1" || exit 0
waited=0 alone=0
until [ -e "$2/standby.signal" ]; do
  # Without standbys, nobody can take over. In a handover, they disconnect shortly before the file appears.
  if connected "$1"; then alone=0; else alone=$((alone + 1)); fi
  [ "$waited" -lt "$3" ] && [ "$alone" -le 4 ] || exit 0
  sleep 1
  waited=$((waited + 1))
done
# Until it follows, its pooler may rewind it, and an aborted rewind leaves unusable data.
demoted=$(stat -c %Y "$2/standby.signal") || exit 0
waited=$(($(date +%s) - demoted))
until [ "$waited" -ge "$3" ] || grep -qs "^primary_conninfo = '[^']" "$2/postgresql.auto.conf"; do
  sleep 1
  waited=$((waited + 1))
done
