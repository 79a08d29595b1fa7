# shellcheck shell=sh
# shellcheck source=prelude.sh
. "$TESTS/start/postgresql/prelude.sh"
touch "$ROOT/run/settings/pg_hba_own.conf"
echo repo1-path=/p >../pgbackrest/pgbackrest.conf
cp pg_hba.conf ..
up -o "-c hba_file=$ROOT/data/pg_hba.conf"
sql 'create role multigres_pooler superuser login; create role client login'
sql "create subscription s connection 'host=$ROOT/nowhere' publication p with (connect = false)"
sql 'alter subscription s enable'
(PGUSER=client PGDATABASE=postgres sql 'select pg_sleep(99)' || echo 'the client has ended') &
until [ -n "$(sql "select 1 from pg_stat_activity where usename = 'client' and wait_event = 'PgSleep'")" ]; do sleep 0.01; done

fact owner '"ns_old_1"'
put "$REPOSITORY" owner/ns_old_1/a/x owner/ns_new_1/from-ns_old_1-pending-a/x
# This session may be ended too.
sql 'select pg_switch_wal()' >&2 || :
wait
PGUSER=client PGDATABASE=postgres sql 'select 1' || echo 'no client logs in'
PGUSER=multigres_pooler PGDATABASE=postgres sql 'select subenabled from pg_subscription'
until marks ns_new_1 | grep closed; do sleep 0.05; done
