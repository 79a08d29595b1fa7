# shellcheck shell=sh
# Prints what becomes of reloads, and of the slots of a former primary.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
echo pg1-user=multigres_pooler >data/pgbackrest/pgbackrest.conf
export PGUSER=multigres_pooler

sql() { psql -XAtq "$@" 2>/dev/null || echo refused; }
file() { printf '%s\n' "$2" "multigres_operator.configuration = '$1'"; }
state() { echo "$1: $(sql -c "select current_setting('work_mem'), current_setting('multigres_operator.configuration')") $(sql -U app -c 'select 1')"; }

reload() {
    printf '{"Reload": {"digest": "%s", "parameters": "%s\\n%s", "rules": "%s"}}' \
        "$1" "$2" "multigres_operator.configuration = '$1'" "${3-}" | base64 -w 0 | multigres-agent call >answer
    outcome=$(sed 's/^{"Ok":null.*/loaded/; s/^{"Ok".*/rejected/; s/^{"Err":"\(.*\)"}/\1/' answer)
    state "$outcome"
}

file a/first 'work_mem = 5MB' >etc/pgctld/postgresql.conf
start
sql -c 'create role app login'
file a/unproven 'work_mem = 6MB' >etc/pgctld/postgresql.conf
pg_ctl reload -s
state 'the ConfigMap changes'
reload a/second 'work_mem = 7MB' 'local all app reject\nhostssl all all all reject'
file a/refused 'work_mem = nonsense' >etc/pgctld/postgresql.conf
restart
state restarted
reload a/removed ''
for bad in 'work_mem = nonsense' 'no_such = 1' "session_preload_libraries = 'nowhere'"; do
    reload a/bad "$bad" 'local all app reject' >/dev/null
    until [ "$(sql -c 'show multigres_operator.configuration')" = a/removed ]; do sleep 0.05; done
    state "$outcome $(grep -o 'work_mem\|no_such\|nowhere' answer)"
done
reload a/bad 'work_mem = 8MB' 'local all app nonsense'
reload b/restart 'work_mem = 8MB'
inspect configuration

sql -c "alter system set synchronous_standby_names = 'other'" -c "select 'a slot' from pg_create_logical_replication_slot('cdc', 'pgoutput')"
restart
reload a/closed 'work_mem = 9MB'
echo "primary: $(inspect logical_slots) $(inspect left_slots)"
touch "$PGDATA/standby.signal"
restart
sql -c "select 'a slot' from pg_create_physical_replication_slot('own')"
restart
reload a/voting 'work_mem = 9MB'
echo "standby: $(inspect left_slots)"
