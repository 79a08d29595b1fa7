# `guards.rs` explains the fields. Commands run in $PGDATA.
- name: no segment is skipped whose records the archive lacks
  setup: |
    . "$TESTS/start/prelude.sh"; echo own >"pg_wal/$(name 1 3)"; printf '1\t0/9000100\n' >pg_wal/00000002.history
    echo owl | push "$(name 1 3)"; HOOK='[ $command != archive-push ] || exit 45'; stub pg_waldump :
  danger: stub pg_waldump '[ "$1" = --quiet ] || echo rmgr:'
  call: multigres-agent archive-wal 1 "pg_wal/$(name 1 3)"
  has_acted: &succeeded test $? = 0
- name: no WAL is archived under the mark of another owner
  setup: |
    . "$TESTS/start/prelude.sh"; segment 1 3; fact owner '"ns_own_1"'; echo repo1-path=/p >../pgbackrest/pgbackrest.conf
  danger: put "$REPOSITORY" owner/ns_other_1/a/x
  call: multigres-agent archive-wal 1 "pg_wal/$(name 1 3)"
  has_acted: test -e "$REPOSITORY/archive"
- name: own WAL after a fork is not replaced
  setup: &restore |
    . "$TESTS/start/prelude.sh"; noted 'Backup start location' 0/0; HOOK='seq 1000 >"$second"; exit'
    stub pg_waldump 'echo rmgr: Heap'; stub postgres 'echo host=a'
    stub psql 'case $* in *host=a*) echo "7|1|0/2000000|" ;; *) echo "7|1|0/9000000|" ;; esac'
    forked() { printf '1\t0/3000100\n' >pg_wal/00000002.history; }
    member() { echo '{"revokedBelowTerm": 2}' >../consensus_term.json; echo "primary_conninfo = 'host=a'" >postgresql.auto.conf; }
  danger: forked; echo own >"pg_wal/$(name 1 3)"
  call: &segment multigres-agent restore-wal 1 "$(name 1 3)" fetched
  has_acted: *succeeded
- name: archived WAL after a fork is cut off
  setup: *restore
  danger: forked
  call: *segment
  has_acted: test $? = 0 && head -c 4000 fetched | grep -q 1000
- name: a member gets only WAL that its primary has
  setup: *restore
  danger: member
  call: *segment
  has_acted: *succeeded
- name: a member gets no history
  setup: *restore
  danger: member
  call: &history multigres-agent restore-wal 1 00000002.history fetched
  has_acted: *succeeded
- name: a rewound instance gets no history
  setup: *restore
  danger: "echo 'BACKUP METHOD: pg_rewind' >backup_label.old"
  call: *history
  has_acted: *succeeded

- name: no instance starts alone on a volume that lacks an archived segment
  setup: &compare |
    . "$TESTS/start/prelude.sh"; fact voters "[\"$ROOT/hosts/b\"]"; fact retained "[$ME]"; segment 1 3; touch ../awaited-peers
  danger: echo | push "$(name 1 9)"
  call: &copy-data multigres-agent copy-data
  has_acted: *succeeded
- name: no instance starts alone on a volume whose segment differs from the archived one
  setup: *compare
  danger: echo | push "$(name 1 3)"
  call: *copy-data
  has_acted: *succeeded
- name: no instance starts on the retained result of another restore
  setup: *compare
  danger: fact request '"new"'; echo old >restore_request
  call: *copy-data
  has_acted: *succeeded
- name: no standby keeps its vote without the WAL that it has replayed
  setup: *compare
  danger: |
    fact reached "{$ME: $((0x3000100))}"; stub pg_waldump 'echo error in WAL record; false'
  call: *copy-data
  has_acted: test $? = 0 -a ! -e ../copied
- name: no archived WAL is replayed on other commits
  setup: |
    . "$TESTS/start/prelude.sh"; fact catchesUp true; stub postgres 'touch replayed'; stub pg_waldump :
    segment 1 3; seq 9 >>"pg_wal/$(name 1 3)"; sed s/9/0/ "pg_wal/$(name 1 3)" | push "$(name 1 3)"; echo | push "$(name 1 9)"
  danger: stub pg_waldump 'echo rmgr:'
  call: *copy-data
  has_acted: test -e replayed

- name: a single instance that has served refuses a copy
  setup: &single |
    . "$TESTS/start/prelude.sh"; fact single "{\"pod\": $ME, \"pooler\": \"id\", \"standbys\": \"None\"}"
    echo id >multigres/single; segment 1 3; touch pg_hba.conf "$ROOT/etc/pgctld/postgresql.conf"; stub pg_ctl 'touch started'
    copied() { rm multigres/single; echo 'START TIMELINE: 1' >backup_label; }
  danger: copied; echo | push 00000002.history
  call: *copy-data
  has_acted: *succeeded
- name: a single instance refuses the data of a standby
  setup: *single
  danger: copied; echo "primary_conninfo = 'host=a'" >postgresql.auto.conf
  call: *copy-data
  has_acted: *succeeded
- name: a single instance refuses a volume whose lock cannot be taken
  setup: *single
  danger: mkdir ../single.lock
  call: '"$LINKS/pg_ctl" start'
  has_acted: test -e started

- name: no empty database begins in a shard that has data
  setup: &empty |
    . "$TESTS/start/prelude.sh"; rm -r ./*
  danger: fact advice '"Act"'
  call: tries
  has_acted: &begun test -e ../of-a-new-shard
- name: no empty database begins beside retained volumes
  setup: *empty
  danger: fact retained '["other"]'
  call: tries
  has_acted: *begun
- name: no empty database begins on an unused volume beside those that have served
  setup: *empty
  danger: fact retained "[\"other\", $ME]"; fact hadData true
  call: tries
  has_acted: *begun
- name: no backup replaces data
  setup: &replace |
    . "$TESTS/start/prelude.sh"; fact advice '"Act"'; fact othersServe true; echo A:false >"$ROOT/backups"
    touch global/pg_control ../pg_data.rewind; DURING='exit 1'
  danger: rm ../pg_data.rewind
  call: *copy-data
  has_acted: &replaced test ! -e global/pg_control -a ! -L global/pg_control
- name: partly rewound data stays unless the others serve
  setup: *replace
  danger: fact othersServe false
  call: *copy-data
  has_acted: *replaced
- name: unrewindable data stays without the permission of the operator
  setup: &in-place |
    . "$TESTS/start/prelude.sh"; fact advice '"Act"'; fact replaceable "$ME"; echo A:false >"$ROOT/backups"
    touch global/pg_control ../unrewindable; DURING='exit 1'
  danger: fact replaceable '"other"'
  call: *copy-data
  has_acted: *replaced
- name: unrewindable data stays without a backup
  setup: *in-place
  danger: echo A:true >"$ROOT/backups"
  call: *copy-data
  has_acted: *replaced
- name: the permission replaces no data that was rewound since
  setup: *in-place
  danger: rm ../unrewindable
  call: *copy-data
  has_acted: *replaced

- name: a new shard does not start on the backups of another
  setup: &bucket |
    . "$TESTS/start/prelude.sh"; in_bucket; cd ..; rm -r pg_data; stub initdb :
    fact trial '{"isNew": true}'; fact claim '{"owner": "ns_own_1", "isNew": true, "awaitsData": true}'
  danger: put "$REPOSITORY" archive/x
  call: &check-bucket multigres-agent check-bucket
  has_acted: *succeeded
- name: a new shard does not mark the backups of another that appear during its trial
  setup: *bucket
  danger: HOOK='[ $command != repo-put ] || mkdir "$REPOSITORY/archive"'
  call: *check-bucket
  has_acted: test -e "$REPOSITORY/owner"
- name: the mark of another owner is respected
  setup: *bucket
  danger: put "$REPOSITORY" owner/ns_other_1/a/x
  call: *check-bucket
  has_acted: *succeeded
