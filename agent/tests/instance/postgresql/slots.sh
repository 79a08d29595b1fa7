# shellcheck shell=sh
# Three servers with their watchdogs, and the statements of their poolers. Prints what a consumer gets.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
printf '%s\n' 'wal_retrieve_retry_interval = 200' 'wal_keep_size = 100' >etc/pgctld/postgresql.conf
settings '{"walProcesses": 1, "slotsDatabase": "postgres"}'

sql() { in_pod "$1" timeout 30 psql -XAtq -c "$2"; }
reload() { sql "$1" 'select multigres.pg_reload_conf()' >/dev/null; }
leave() { sql "$1" 'alter system reset primary_conninfo' && reload "$1"; }
point() { sql "$1" "alter system set primary_conninfo = 'host=$ROOT/$2/data/pg_sockets user=postgres application_name=$1'" && reload "$1"; }
consume() {
    in_pod "$1" env PGOPTIONS="-c statement_timeout=$2 -c client_min_messages=error" psql -XAtq 2>/dev/null \
        -c "select substring(data from ':(\\w+)\$') from pg_logical_slot_get_changes('cdc', null, null) where data ~ 'INSERT'" || echo waits
}

# Waits until the query $2 is true, and runs the further arguments meanwhile.
await() {
    for _ in $(seq 200); do
        [ "$(sql "$1" "$2")" != t ] || return 0
        [ -z "${3:-}" ] || "$3"
        sleep 0.3
    done
    echo "never on $1: $2"
    exit 1
}

advance() { sql a 'select pg_current_xact_id(), pg_log_standby_snapshot(); checkpoint' >/dev/null && consume a 0 >/dev/null; }

for server in a b c; do add_pod "$server"; done
cp -a "$PGDATA" a/data/pg_data
in_pod a start
sql a "create schema multigres; create table multigres.current_rule as select 1 as coordinator_term; create table rows (number int)"
sql a "do \$code\$ $(cat "$SOURCE/../planner/src/logins/slots.sql") \$code\$"
sql a "alter system set synchronous_standby_names = 'any 1 (a, b, c)'"
in_pod a pg_ctl stop -s
for server in b c; do cp -a a/data/pg_data "$server/data" && touch "$server/data/pg_data/standby.signal"; done
for server in a b c; do
    in_pod "$server" start
    in_pod "$server" multigres-agent watch >&2 &
done
point b a && point c a
sql a "select pg_create_logical_replication_slot('cdc', 'test_decoding', failover => true)" >/dev/null
for server in b c; do await "$server" "select synced and not temporary from pg_replication_slots where slot_name = 'cdc'" advance; done
echo "copies: $(in_pod b inspect failover_slots) $(in_pod c inspect failover_slots)"
sql a 'insert into rows values (1)'
echo "committed: $(consume a 30s)"

chosen=$(sql a "select right(current_setting('synchronized_standby_slots'), 1)")
leave "$chosen"
await "$chosen" 'select not exists (select from pg_stat_wal_receiver)'
sql a 'insert into rows values (2)'
echo "without the chosen standby: $(consume a 30s)"
point "$chosen" a
await a 'select bool_and(flush_lsn = pg_current_wal_flush_lsn()) and count(*) = 2 from pg_stat_replication'

for server in b c; do leave "$server" && await "$server" 'select not exists (select from pg_stat_wal_receiver)'; done
sql a 'set synchronous_commit = local; insert into rows values (3)'
echo "without a copy: $(consume a 4s)"
in_pod a pg_ctl stop -s -m immediate
echo '{"revokedBelowTerm": "2"}' >b/data/consensus_term.json
sql b 'select pg_promote()' >/dev/null
point c b
echo "the slot of a standby in an election: [$(sql c 'show primary_slot_name')]"
sql b 'insert into rows values (4)'
echo "before the new rule: $(consume b 5s)"
sql b 'update multigres.current_rule set coordinator_term = 2'
echo "after the failover: $(consume b 30s | grep -v '^[12]$')"

in_pod c pg_ctl stop -s
sql b "select pg_drop_replication_slot('multigres_of_c')" >/dev/null
in_pod c start
sql b 'insert into rows values (5)'
await b "select active from pg_replication_slots where slot_name = 'multigres_of_c'"
receiver=$(sql c 'select pid from pg_stat_wal_receiver')
kill -STOP "$receiver"
sql b "select pg_terminate_backend(active_pid, 5000), pg_drop_replication_slot(slot_name) from pg_replication_slots where slot_name = 'multigres_of_c'" >/dev/null
kill -CONT "$receiver"
sql b 'insert into rows values (6)'
echo "after dropped slots: $(consume b 30s | xargs)"

in_pod c pg_ctl stop -s
settings '{"walProcesses": 1}'
in_pod c start
echo "turned off: $(in_pod c inspect logical_slots)"
