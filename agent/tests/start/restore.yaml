# What a server gets of a file, of which the archive has 1000 bytes. `plan.rs` has the table of the decisions.
- name: a segment is cut where its timeline ends in the newest history
  setup: &archive |
    . "$TESTS/start/prelude.sh"; noted 'Backup start location' 0/0; export SYSTEM='77|3|0/90000A0|'
    ALL='head -c 1000 /dev/zero | tr "\0" x >"$second"; exit'; HOOK=$ALL
    # A segment in pg_wal lists the positions of its records.
    stub pg_waldump 'grep -qxF "${1#--start=}" "$3" && echo "rmgr: XLOG" || ! echo could not find a valid record'
    stub postgres 'echo host=a-0'
    stub psql 'case $3/$5 in "host=a-0 replication=true/IDENTIFY_SYSTEM") [ -n "$SYSTEM" ] && echo "$SYSTEM" ;;
      */"TIMELINE_HISTORY 3") printf "00000003.history|1\t0/2000028\twhy\n\n2\t0/60000A0\twhy\n" ;; *) false ;; esac'
    ask() { rm -f got; multigres-agent restore-wal 1 "$1" got >&2 && tr -d '\0' <got | wc -c || echo "code$?"; }
    get() { ask "$(name "$1" "$2")"; }
    both() { echo "$(get 2 4)/$(ask 00000003.history)"; rm -f pg_wal/00000003.history; }
    promise() { printf '{\n  "revokedBelowTerm":  "3"\n}' >../consensus_term.json; }
    server() { printf '12\n/data/pg_data\n1\n5432\n/data/pg_sockets\n*\n 1 2\n%-8s\n' "$1" >postmaster.pid; }
    follows() { echo "primary_conninfo = 'host=a-0 port=5432'" >postgresql.auto.conf; }
    leads() { echo "synchronous_standby_names = 'ANY 1 (\"z1_a\")'" >postgresql.auto.conf; }
  script: |
    get 1 4; printf '1\t0/4000000\twhy\n' >pg_wal/00000002.history; get 1 3; get 1 4; get 2 261
    printf '1\t0/4000000\twhy\n\n2\t1/50000A0\twhy\n' >pg_wal/00000003.history; get 2 260; get 2 262; get 3 261
    ask 00000002.history; ask "$(name 2 261).partial"; get 2 261; wc -c <got
  prints: 1000 1000 code1 1000 1000 code1 1000 1000 1000 160 16777216
- name: the WAL that a rewind must undo is not replaced
  setup: *archive
  script: |
    tries() { echo 0/6000028 >"pg_wal/$(name 2 6)"; get 2 6; echo 0/60000A0 >>"pg_wal/$(name 2 6)"; get 2 6; }
    printf '2\t0/60000A0\twhy\n' >pg_wal/00000003.history; tries; rm pg_wal/*.history; promise; follows; tries
  prints: 160 code1 160 code1
- name: only the last segment of a timeline may come from its partial copy
  setup: *archive
  script: |
    HOOK=; printf '1\t0/40000A0\twhy\n' >pg_wal/00000002.history; get 1 4; ask 00000003.history
    for n in 3 4; do seq 1000 | push "$(name 1 $n).partial"; get 1 $n; done
  prints: code1 code1 code1 160
- name: a recovery takes neither a killed request nor an unknown history for the end of the archive
  setup: *archive
  script: |
    touch recovery.signal; HOOK='case $first in *.partial) exit 1 ;; esac; kill -KILL $$'
    printf '1\t0/40000A0\twhy\n' >pg_wal/00000002.history; get 1 3; get 1 4
    mkdir pg_wal/00000003.history; get 1 3; mv recovery.signal standby.signal; get 1 3
  prints: code137 code137 code255 code1
- name: a member of the cohort gets segments only with a primary, and histories only for its promotion
  setup: *archive
  script: |
    server ready; both; echo '{}' >../consensus_term.json; both; promise; both; follows; both
    echo "primary_conninfo = ''" >>postgresql.auto.conf; both; leads; both
    server starting; both; rm postmaster.pid; both; follows; both
  prints: 1000/1000 1000/1000 code1/code1 1000/code1 code1/code1 code1/1000 code1/code1 code1/code1 1000/code1
- name: restored data gets all files until it is consistent, and votes like a new copy
  setup: *archive
  script: |
    promise; server starting; : >"$ROOT/control"; noted 'Backup start location' 0/3000028; both; existing ../copied
    : >"$ROOT/control"; touch backup_label; both; existing ../copied
  prints: 1000/1000 1000/1000 copied
- name: a member gets only WAL that its primary has
  setup: *archive
  script: |
    promise; follows; printf '1\t0/2000028\twhy\n' >pg_wal/00000002.history
    get 1 2; get 2 5; get 2 6; get 2 7; get 3 8; get 3 9; get 4 8; SYSTEM='77|1|0/60000A0|'; get 1 5; get 1 6; SYSTEM=; get 1 5
  prints: 40 1000 160 code1 1000 code1 code1 1000 code1 code1
- name: an open member streams right after a new history
  setup: *archive
  script: |
    promise; follows; server ready; touch pg_wal/00000002.history; get 2 5; touch -d '1 minute ago' pg_wal/00000002.history; get 2 5
  prints: code1 1000
- name: a rewound instance gets no history until it is promoted, and then keeps it
  setup: *archive
  script: |
    echo 'BACKUP METHOD: pg_rewind' >backup_label; both; existing ../copied; mv backup_label backup_label.old; both
    echo 'BACKUP METHOD: streamed' >backup_label; both; rm backup_label
    server ready; leads; ask 00000003.history; wc -c <pg_wal/00000003.history; ask 00000003.history
  prints: 1000/code1 1000/code1 1000/1000 1000 1000 code1
- name: a standby reads its own segment three times in each start, and a recovery never
  setup: *archive
  script: |
    segment 1 3; touch -d '1 minute ago' postmaster.opts; get 1 3; get 1 3; get 1 3; get 1 3
    touch -d '2 minutes ago' ../own-segments; get 1 3; touch recovery.signal; get 1 3
  prints: code1 code1 code1 1000 code1 1000
- name: a standby gives a slow repository more time for segments, and none right after a failure
  setup: *archive
  script: |
    server ready; HOOK='exit 137'; slow() { rm -f ../archive-timeout; "$@" 2>&1 | grep -o '[0-9]* s$'; cat ../archive-patience; }
    slow get 2 4; slow get 2 4; echo 96 >../archive-patience; slow get 2 4; slow ask 00000003.history
    touch -d '1 minute ago' ../archive-patience; server starting; slow get 2 4; HOOK=$ALL; get 2 4
    rm ../archive-timeout; HOOK='exit 103' get 2 4; get 2 4; touch -d '1 minute ago' ../archive-timeout; get 2 4
  prints: 3 s 6 6 s 12 96 s 96 3 s 96 3 s 6 code1 code103 code1 1000
- name: a server that cannot go on without the repository has no time limit
  setup: *archive
  script: |
    touch ../archive-timeout; for file in backup_label recovery.signal; do touch $file; get 2 4; HOOK='exit 137' get 2 4; rm $file; done
  prints: 1000 code137 1000 code137
