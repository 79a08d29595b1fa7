# shellcheck shell=sh
# A standby replays the record of a checkpoint after pgBackRest has asked it for its restartpoint.
# shellcheck source=/dev/null
. "$TESTS/backups/call.sh"
sql() { "$REAL/psql" -XqAt --set=ON_ERROR_STOP=1 "$@"; }
REDO='select redo_lsn from pg_control_checkpoint()'

"$REAL/pg_ctl" start --log=server.log >&2
sql --command='create role multigres_pooler superuser login' --command=checkpoint
cp "$PGDATA/global/pg_control" former
later=$(sql --command='create table kept ()' --command=checkpoint --command="$REDO")
"$REAL/pg_ctl" stop --mode=immediate >&2
cp former "$PGDATA/global/pg_control"
touch "$PGDATA/standby.signal"
"$REAL/pg_ctl" start --log=server.log >&2
sql --command="select ($REDO) < '$later'"
#> t

stub reached "for _ in \$(seq 100); do
    [ \"\$($REAL/psql -XAt -h $PGHOST -U postgres -c '$REDO')\" != $later ] || exit 0; sleep 0.1
done; exit 1"
fault '*backup' "$ROOT/stubs/reached || exit 82"
work '{"Backup": {"job": "j", "creates": false, "options": []}}'
field label Failed
#> 9F
