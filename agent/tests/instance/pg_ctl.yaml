- name: the parameters are included once, and only by a start
  setup: &start |
    . "$TESTS/instance/prelude.sh"
    start() { as_pgctld pg_ctl start "$@"; }
  script: |
    printf 'port = 5432' >postgresql.conf; as_pgctld pg_ctl stop -W; cat postgresql.conf "$ROOT/arguments"
    start; start; sed "s|$ROOT||" postgresql.conf; options config_file; sed "s|$ROOT||" "$ROOT/run/settings/main.conf" | grep postgresql
  prints: >-
    port = 5432stop -W port = 5432 include_if_exists = '/etc/pgctld/postgresql.conf'
    config_file=/run/settings/main.conf include_if_exists = '/run/settings/postgresql.conf'
- name: a start says nothing but the use of its volume
  setup: *start
  script: |
    start 2>../said; wc -l <../said; grep -c "^multigres: space $(stat -f -c '%S %b' .) [0-9]* [0-9]*$" ../said
  prints: 1 1
- name: the server gets the commands of the agent, whatever its data has stored
  setup: *start
  script: |
    settings '{"walProcesses": 4}'; echo "restore_command = 'false'" >postgresql.auto.conf; start; options 'archive_mode\|_command' | sed "s|$BUILT|AGENT|"
    touch multigres/MULTIGRES_INITIALIZED; start; options archive_mode
  prints: >-
    archive_command=AGENT archive-wal 4 "%p" # pgbackrest restore_command=AGENT restore-wal 4 "%f" "%p" archive_mode=on
- name: the socket is trusted, and a server does not recover by itself unless the user says so
  setup: *start
  script: |
    echo rules >pg_hba.conf; start; options 'hba\|crash'; cat ../pg_hba.conf
    echo "restart_after_crash = 'on'" >"$ROOT/etc/pgctld/postgresql.conf"; start; options crash
  prints: hba_file=/data/pg_hba.conf restart_after_crash=off local all postgres,multigres_pooler trust rules
- name: a standby logs in with the role of its password file
  setup: *start
  script: |
    printf '%s\n' "a.b = 'user=c'" "primary_conninfo = 'user=postgres port=1'" >postgresql.auto.conf
    for role in multigres_pooler '*' postgres; do
      echo "*:*:*:$role:word" >../pgbackrest/pgbackrest.pgpass; start; grep -o 'user=\w*' postgresql.auto.conf
    done
  prints: user=c user=multigres_pooler user=c user=multigres_pooler user=c user=postgres
- name: a standby starts with the limits that its data needs, and a primary only with room for its slots
  setup: *start
  script: |
    noted 'max_connections setting' 200; noted 'max_wal_senders setting' 10; noted 'max_locks_per_xact setting' 64
    noted 'max_prepared_xacts setting' 0; mkdir -p pg_replslot/a
    limits() { stub postgres "case \$2 in max_conn*) echo $1 ;; max_locks*) echo $2 ;; max_repl*) echo 1 ;; *) echo 10 ;; esac"; start; echo "[$(options ^max_)]"; }
    touch standby.signal; limits 200 64; limits 300 128; limits 100 64; limits 100 32
    rm standby.signal; limits 100 32; mkdir pg_replslot/b; limits 100 32
  prints: "[] [] [max_connections=200] [max_connections=200 max_locks_per_transaction=64] [] [max_replication_slots=2]"
# Timeline 20 has left 19 at 0/D0000A0. PostgreSQL finds the newest history only if no number is missing.
- name: a standby loses only the histories with which it could not start
  setup: *start
  script: |
    touch standby.signal; cd pg_wal
    left() {
      : >"$ROOT/control"; noted "Latest checkpoint's TimeLineID" $1; noted "Min recovery ending loc's timeline" $1
      noted 'Latest checkpoint location' $2; noted 'Minimum recovery ending location' $3
      printf '18\t0/D0000A0\n' >00000013.history; printf '19\t0/D0000A0\n' >00000014.history; echo "$4" | tr ' ;' '\t\n' >00000015.history
      start && ls *.history | cut -c 7-8 | paste -s -d ,
    }
    left 19 0/E000028 0/E0000A0 '19 0/D0000A0;20 0/F000000'; left 19 0/D0000A0 0/0 '18 0/C000000'; left 19 0/D000028 0/0 '18 0/C000000'
    left 19 0/C000028 0/D0000A0 '19 0/D0000A0;20 0/F000000'; left 19 0/E000028 0/E0000A0 '19 1/0'; left 21 0/F000028 0/F0000A0 '18 0/C000000'
  prints: 13 13 13,14 13,14,15 13,14,15 13,14,15
- name: no server starts while a rewind prepares
  setup: *start
  script: process pg_rewind; start; echo $?; wc -l <"$ROOT/starts"
  prints: 1 0
- name: stale locks stop no start, and those of a server stay
  setup: *start
  script: |
    locks() { echo "$1" | tee postmaster.pid >../pg_sockets/.s.PGSQL.5432.lock; as_pgctld $2; find .. -name '*.pid' -o -name '*.lock' | wc -l; }
    stub pg_isready :; locks '' 'pg_ctl start'; locks $$ pg_isready
    process postgres; locks $process pg_isready; locks '' 'pg_ctl start'
  prints: 0 0 2 2
- name: a restarted primary that cannot let its clients in says why, and admits them once a standby follows
  setup: *start
  script: |
    echo pg1-user=multigres_pooler >../pgbackrest/pgbackrest.conf; echo 'host all all all md5' >pg_hba.conf; stub postgres 'echo 1'
    stub on_query 'echo no such role >&2; exit 1'; start 2>../log; grep ^host ../pg_hba.conf
    postmaster ready; await grep ^pg_ctl ../log; stub on_query :; await grep -q reload "$ROOT/starts"; grep ^host ../pg_hba.conf
  prints: "host all multigres_pooler all md5 pg_ctl: no such role host all all all md5"
- name: a refused reload is told from one that may work later, and changes nothing
  setup: *start
  script: |
    start
    server() { stub on_query "case \$1 in *pg_file_settings*) printf '$2' ;; *pg_is_in_recovery*) echo $1 ;; *) echo a/b ;; esac"; }
    server t 'a: wrong\nb: unknown'; reload a/b ''; server f ''; reload a/b ''; wc -c <"$ROOT/run/settings/postgresql.conf"
    server t ''; reload a/b ''; cat "$ROOT/run/settings/postgresql.conf"
  prints: >-
    {"Ok":"a: wrong; b: unknown"} {"Err":"it follows no primary"} 0 {"Ok":null} multigres_operator.configuration = 'a/b'
