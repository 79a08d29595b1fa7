# shellcheck shell=sh disable=SC2154 # The watchdog follows, and sets the variables.
# pgctld only waits for programs. Further threads would spin each time it wakes.
export GOMAXPROCS=1

# While the instance is ready, one process asks again and again. The check for hangs rests only while this file says so.
# It is in memory, because a failing volume would keep it.
watched=/dev/shm/watched
rm -f "$watched"
pg_isready() {
  if [ -e "$socket" ] && [ -e /etc/pgctld/checks.pl ] && [ -x /usr/bin/perl ]; then
    true >"$watched"
    LC_ALL=C /usr/bin/perl /etc/pgctld/checks.pl watch "$directory" "$port" 2
    rm -f "$watched"
    return 1
  else
    command pg_isready "$@"
  fi
}
