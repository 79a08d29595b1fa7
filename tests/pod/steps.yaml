- name: a shutdown advances while WAL is sent to a standby that lags
  setup: |
    install work.sh work.sh; ln -s /bin/sleep postgres; ./postgres 60 & echo $! >postmaster.pid; await grep -q postgres /proc/$!/comm
    perl -e '$SIG{HUP} = sub { $0 = "postgres: main: walsender a streaming 0/" . ++$at; open my $f, ">", "../sent$at" }; open my $f, ">", "../sent0"; sleep while 1' &
    await test -e ../sent0; echo $! >../sender
    stub sleep 'echo >>"$ROOT/seconds"; at=$(wc -l <"$ROOT/seconds"); [ "$at" -gt 6 ] || { kill -HUP "$(cat "$ROOT/data/sender")"; until [ -e "$ROOT/data/sent$at" ]; do /bin/sleep 0.01; done; }'
  script: sh "$ROOT/etc/work.sh" shutdown 3 >/dev/null; echo $?; wc -l <"$ROOT/seconds"
  prints: 1 9
- name: no server starts while a rewind prepares
  setup: mkfifo ../pipe; ln -s /bin/cat ../pg_rewind; ../pg_rewind ../pipe >/dev/null & exec 4>../pipe
  script: install pg_ctl pg_ctl.sh; stub pg_ctl :; sh "$ROOT/etc/pg_ctl" start; echo $?
  prints: "1"

- name: stale locks stop no start, and those of a server stay
  setup: install pg_ctl pg_ctl.sh; install pg_isready status.sh; stub pg_ctl :; stub pg_isready :; PATH=$ROOT/etc:$PATH
  script: |
    locks() { echo "$1" | tee postmaster.pid >../pg_sockets/.s.PGSQL.5432.lock; $2; find .. -name '*.pid' -o -name '*.lock' | wc -l; }
    locks '' 'pg_ctl start'; locks $$ pg_isready
    ln -s /bin/sleep postgres; ./postgres 60 & await grep -q postgres /proc/$!/comm
    locks $! pg_isready; locks '' 'pg_ctl start'
  prints: 0 0 2 2

- name: own WAL comes first, until PostgreSQL keeps asking for it
  setup: &standby |
    install restore_wal.sh restore_wal.sh; stub pgbackrest :; noted 'Backup start location' 0/0
    touch -d 2020-01-01 postmaster.opts standby.signal; segment 1 3
    ask() { sh "$ROOT/etc/restore_wal.sh" "00000001000000000000000$1" fetched && echo archive || echo own; }
  script: ask 3; ask 3; ask 3; ask 3; touch postmaster.opts; ask 3
  prints: own own own archive own
- name: a file that waits to be used again is no own WAL
  setup: *standby
  script: mv pg_wal/*3 pg_wal/000000010000000000000004; ask 4
  prints: archive
- name: a member that has just got the history of its primary streams at once, and later also uses the archive
  setup: *standby
  script: |
    echo '"revokedBelowTerm": 2' >../consensus_term.json; echo "primary_conninfo = 'host=a'" >postgresql.auto.conf
    echo ready >postmaster.pid; touch -d @100 pg_wal/00000002.history; stub postgres :; stub psql 'echo "7|1|0/9000000|"'
    stub date 'echo 101'; ask 4; stub date 'echo 105'; ask 4
  prints: own archive

- name: a failed rewind keeps the diverged WAL once, and archives what is before the fork
  setup: &diverged |
    install pg_rewind pg_rewind.sh; stub psql 'echo acknowledged'; stub stat 'echo 1073741824'; stub pgbackrest :
    stub date 'echo $$Z'; stub pg_rewind 'echo servers diverged at WAL location 0/3000100 on timeline 1; eval "$THEN"'
    for number in 2 3; do segment 1 $number; touch pg_wal/archive_status/00000001000000000000000$number.ready; done
    rewind() { THEN=$1 sh "$ROOT/etc/pg_rewind" --source-server host=a $2 >&2; echo $?; ls .. | grep 'rewind\(able\)*$'; }
  script: rewind false; rewind false; ls ../rewound/*Z pg_wal/archive_status | grep ^0 | cut -c 24-; rewind true
  prints: 1 unrewindable 1 unrewindable 3 2.done 3.ready 0
- name: a dry run ends as soon as the pooler has its answer
  setup: *diverged
  script: rewind 'exec sleep 100' --dry-run
  prints: "0"
- name: rewound data that has never started may be replaced
  setup: *diverged
  script: |
    stub pg_rewind false; rewind '' --dry-run; echo 'BACKUP METHOD: pg_rewind' >backup_label; rewind '' --dry-run
  prints: 1 1 unrewindable
