# shellcheck shell=sh
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
cause() {
    sed 's/.*"cause"://; s/}$//' run/settings/last-end
    echo
    rm run/settings/last-end
}

start
multigres-agent watch >/dev/null 2>&1 &
await test ! -w "$PGDATA/pg_tblspc"
kill $!
mkdir space
psql -XAtqc "create tablespace space location '$ROOT/space'" 2>&1 | sed -E 's/^ERROR: +//; s/[0-9]+/N/'

"$LINKS/pg_ctl" stop -s >/dev/null
"$LINKS/pg_ctl" start -s -o "-k $PGHOST -c shared_preload_libraries=absent" >/dev/null 2>&1 || start
cause

read -r server <"$PGDATA/postmaster.pid"
kill -KILL "$server"
await test ! -e "/proc/$server"
# shellcheck disable=SC2016 # The inner shell expands the variable.
await sh -c '! ls -l /proc/[0-9]*/cwd 2>/dev/null | grep -q "$PGDATA"'
start
cause

"$LINKS/pg_ctl" stop -s >/dev/null
start
test -e run/settings/last-end || echo 'a stop is no failure'
