# shellcheck shell=sh
# Copies new lines of PostgreSQL's log to the output, limits its size, and runs the rest of the command.
(
  log=$POSTGRESQL_LOG
  umask 077
  touch "$log"
  size=$(wc -c <"$log")
  # grep writes whole lines, so that they do not mix with those of pgctld.
  tail -c "+$((size + 1))" -F "$log" 2>/dev/null | LC_ALL=C grep -aH --label=postgresql --line-buffered '' &
  while sleep 10; do
    [ "$(wc -c <"$log")" -ge 16777216 ] || continue
    # PostgreSQL keeps the file open. It is emptied even if the volume has no room for the copy.
    cp "$log" "$log.1"
    true >"$log"
  done 2>/dev/null &
)
exec "$@"
