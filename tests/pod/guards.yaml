# The guards of the live scripts. guards.rs explains the fields. Commands run in $PGDATA.
- name: clients stay out of a restarted primary
  setup: &start |
    install pg_ctl pg_ctl.sh
    export POOLER_ROLE=pooler
    echo 'host all all all scram-sha-256' >pg_hba.conf
    echo pg1-user=pooler >../pgbackrest/pgbackrest.conf
    stub pg_ctl 'echo "$*" >started'; stub psql 'exit 2'
    stub postgres 'case $2 in sync*) echo "$STANDBYS" ;; *) echo 99 ;; esac'
  danger: export STANDBYS='ANY 1 (b)'
  call: pg_ctl start
  has_acted: test -e started && grep -q '^host all all' ../pg_hba.conf
- name: no server starts without the user's rules
  setup: *start
  danger: echo 'host all app all reject' >"$ROOT/etc/pg_hba_own.conf"
  call: pg_ctl start
  has_acted: test -e started && ! grep -q reject ../pg_hba.conf
- name: no server starts without its former synchronous standbys
  setup: *start
  danger: touch ../synchronous.conf
  call: pg_ctl start
  has_acted: test -e started && ! grep -q synchronous.conf postgresql.conf
- name: partly rewound data does not start
  setup: *start
  danger: touch ../pg_data.rewind
  call: pg_ctl start
  has_acted: test -e started
- name: a history that continues the WAL stays
  setup: |
    install pg_ctl pg_ctl.sh; stub pg_ctl :; touch standby.signal
    noted "Min recovery ending loc's timeline" 1; noted 'Minimum recovery ending location' 0/4000000
    printf '1\t0/3000000\n' >pg_wal/00000002.history
  danger: printf '1\t0/5000000\n' >pg_wal/00000002.history
  call: pg_ctl start
  has_acted: test ! -e pg_wal/00000002.history

- name: nothing is rewound to a deposed primary
  setup: &rewind |
    install pg_rewind pg_rewind.sh
    noted "Latest checkpoint's TimeLineID" 1; noted "Min recovery ending loc's timeline" 2
    stub psql 'case $* in *CHECKPOINT) touch checkpoint ;; *) echo "${TIMELINE:-00000003}" ;; esac'
    stub date 'echo 1Z'; stub stat 'echo 1073741824'
    stub pg_rewind 'echo servers diverged at WAL location 0/3000100 on timeline 2; echo rewinding from
      case $* in *--dry-run*) ;; *) touch rewound ;; esac'
  danger: export TIMELINE=00000001
  call: &from pg_rewind --source-server host=a
  has_acted: test -e rewound
- name: nothing is rewound under a server that was started again
  setup: *rewind
  danger: |
    touch ../last-start; ln -s /bin/sleep ../postgres
    flock -o ../last-start sh -c 'touch locked; sleep 0.3; ../postgres 60 & echo $! >postmaster.pid; sleep 0.1' >&2 & await test -e locked
  call: *from
  has_acted: test -e rewound
- name: no WAL is discarded without a copy
  setup: *rewind
  danger: segment 2 3
  call: *from
  has_acted: test -e rewound -a ! -e ../rewound/1Z/000000020000000000000003
- name: the synchronous standbys outlast a rewind
  setup: *rewind
  danger: echo "synchronous_standby_names = 'a'" >postgresql.auto.conf
  call: *from
  has_acted: test -e rewound -a ! -s ../synchronous.conf
- name: PostgreSQL 15 is rewound only after a checkpoint
  setup: *rewind
  danger: echo 15 >PG_VERSION
  call: *from
  has_acted: test -e rewound -a ! -e checkpoint

- name: no segment is skipped whose records the archive lacks
  setup: |
    install archive_wal.sh archive_wal.sh; echo own >pg_wal/000000010000000000000003; printf '1\t0/9000100\n' >pg_wal/00000002.history
    stub pgbackrest 'case $* in *archive-get*) echo owl >"$7" ;; *) exit 45 ;; esac'; stub pg_waldump :
  danger: stub pg_waldump 'echo rmgr:'
  call: archive_wal.sh pg_wal/000000010000000000000003 pgbackrest
  has_acted: test $? = 0
- name: own WAL after a fork is not replaced
  setup: &restore |
    install restore_wal.sh restore_wal.sh; noted 'Backup start location' 0/0
    stub pgbackrest 'for last; do :; done; seq 1000 >"$last"'; stub pg_waldump 'echo rmgr: Heap'; stub postgres 'echo host=a'
    stub psql 'case $* in *host=a*) echo "7|1|0/2000000|" ;; *) echo "7|1|0/9000000|" ;; esac'
    forked() { printf '1\t0/3000100\n' >pg_wal/00000002.history; }
    member() { echo '"revokedBelowTerm": 2' >../consensus_term.json; echo "primary_conninfo = 'host=a'" >postgresql.auto.conf; }
  danger: forked; echo own >pg_wal/000000010000000000000003
  call: &segment restore_wal.sh 000000010000000000000003 fetched
  has_acted: &succeeded test $? = 0
- name: archived WAL after a fork is cut off
  setup: *restore
  danger: forked
  call: *segment
  has_acted: test $? = 0 && grep -q 1000 fetched
- name: a member gets only WAL that its primary has
  setup: *restore
  danger: member
  call: *segment
  has_acted: *succeeded
- name: a member gets no history
  setup: *restore
  danger: member
  call: &history restore_wal.sh 00000002.history fetched
  has_acted: *succeeded
- name: a rewound instance gets no history
  setup: *restore
  danger: "echo 'BACKUP METHOD: pg_rewind' >backup_label.old"
  call: *history
  has_acted: *succeeded

- name: no instance starts alone on a volume that lacks an archived segment
  setup: &compare |
    install compare.sh compare.sh; stub uname 'echo pod'; stub pgbackrest 'echo "$ARCHIVE" | tr / " "'; stub sleep :
    export PEERS='pod other' TO_CATCH_UP=field DATABASE=app IS_NEW_COPY=query REQUEST= RETAINED='pod other' OTHERS_SERVE= ARCHIVE=
    stub pg_isready false; segment 1 3; touch ../awaited-peers
  danger: ARCHIVE=17-1/0000000100000000/000000010000000000000009-$(printf %040d 0).zst
  call: compare.sh data
  has_acted: *succeeded
- name: no instance starts alone on a volume whose segment differs from the archived one
  setup: *compare
  danger: ARCHIVE=17-1/0000000100000000/000000010000000000000003-$(printf %040d 0).zst
  call: compare.sh data
  has_acted: *succeeded
- name: no instance starts on the retained result of another restore
  setup: *compare
  danger: REQUEST=new; echo old >restore_request
  call: compare.sh data
  has_acted: *succeeded
- name: no standby keeps its vote without the WAL that it has replayed
  setup: *compare
  danger: |
    export REACHED=pod=$((0x3000100)); stub pg_waldump 'echo error in WAL record; false'
  call: compare.sh data
  has_acted: test $? = 0 -a ! -e ../copied
- name: no archived WAL is replayed on other commits
  setup: |
    install compare.sh compare.sh; stub uname 'echo pod'; stub postgres 'touch replayed'; segment 1 3
    export PEERS=pod TO_CATCH_UP= REQUEST= RETAINED= OTHERS_SERVE= ARCHIVE=17-1/0000000100000000/000000010000000000000009-0
    stub pgbackrest 'echo "$ARCHIVE" | tr / " "'; stub cmp 'echo "a b differ: byte 99, line 1"; false'; stub pg_waldump :; stub sleep :
  danger: stub pg_waldump 'echo rmgr:'
  call: compare.sh data
  has_acted: test -e replayed

- name: a single instance that has served refuses a copy
  setup: &single |
    install single.sh single.sh; stub uname 'echo pod'; stub pgbackrest 'echo "$ARCHIVE" | tr / " "'
    export POD=pod POOLER=id STANDBYS= ARCHIVE=
    echo id >multigres/single; segment 1 3
    copied() { rm multigres/single; echo 'START TIMELINE: 1' >backup_label; }
  danger: copied; ARCHIVE=17-1/00000002.history
  call: single.sh check
  has_acted: *succeeded
- name: a single instance refuses the data of a standby
  setup: *single
  danger: copied; echo "primary_conninfo = 'host=a'" >postgresql.auto.conf
  call: single.sh check
  has_acted: *succeeded
- name: a single instance refuses a volume that is in use
  setup: *single
  danger: exec 8>lock; flock 8; stub flock 'exec /usr/bin/flock -n 9'
  call: single.sh prepare 9>lock
  has_acted: *succeeded

- name: no empty database begins in a shard that has data
  setup: &copy |
    install copy_data.sh progress.sh fetch.sh copy_data.sh; stub pgbackrest :; stub uname 'echo pod-1'
    export ADVICE=; rm -r ./*; touch ../awaited-a-backup
  danger: ADVICE=Act
  call: copy_data.sh
  has_acted: *succeeded
- name: no empty database begins beside retained volumes
  setup: *copy
  danger: export RETAINED=pod-0; rm ../awaited-a-backup; stub sleep false
  call: copy_data.sh
  has_acted: *succeeded
- name: no empty database begins on an unused volume beside those that have served
  setup: *copy
  danger: export RETAINED='pod-0 pod-1' HAD_DATA=yes; rm ../awaited-a-backup; stub sleep false
  call: copy_data.sh
  has_acted: *succeeded
- name: no backup replaces data
  setup: &replace |
    install copy_data.sh progress.sh fetch.sh copy_data.sh; export ADVICE=Act OTHERS_SERVE=yes
    echo '"error":false,"info":{"repository":{},"size":8},"label":"A"' >"$ROOT/info"
    stub pgbackrest 'cat "$ROOT/info"'; touch global/pg_control ../pg_data.rewind
  danger: rm ../pg_data.rewind
  call: copy_data.sh
  has_acted: &replaced test ! -e global/pg_control
- name: partly rewound data stays unless the others serve
  setup: *replace
  danger: OTHERS_SERVE=
  call: copy_data.sh
  has_acted: *replaced
- name: unrewindable data stays without the permission of the operator
  setup: &in-place |
    install copy_data.sh progress.sh fetch.sh copy_data.sh; export ADVICE=Act REPLACEABLE=pod-1; stub uname 'echo pod-1'
    echo '"error":false,"info":{"repository":{},"size":8},"label":"A"' >"$ROOT/info"
    stub pgbackrest 'cat "$ROOT/info"'; touch global/pg_control ../unrewindable
  danger: REPLACEABLE=
  call: copy_data.sh
  has_acted: *replaced
- name: unrewindable data stays without a backup
  setup: *in-place
  danger: rm "$ROOT/info"
  call: copy_data.sh
  has_acted: *replaced
- name: the permission replaces no data that was rewound since
  setup: *in-place
  danger: rm ../unrewindable
  call: copy_data.sh
  has_acted: *replaced

- name: a repository that was used is not removed
  setup: |
    install pgbackrest first_backup.sh
    stub pgbackrest 'case $* in *create) false ;; *ls\ backup) echo "$FILES" ;; *repo-rm*) touch removed ;; esac'
  danger: export FILES=multigres/1F/backup.manifest
  call: pgbackrest --stanza --config stanza-create
  has_acted: test -e removed
- name: a new shard does not start on the backups of another
  setup: &bucket |
    install check_bucket.sh bucket_errors.sh check_bucket.sh; install mark_bucket.sh bucket_errors.sh marks.sh mark_bucket.sh
    cd ..; rm -r pg_data; stub initdb :
    stub pgbackrest 'case $* in repo-ls) echo "$TOP" ;; repo-ls*) [ -z "$MARKS" ] || echo "{\"$MARKS/x\":{\"type\":\"file\"}}" ;; *create) touch marked ;; esac'
    export IS_NEW=yes MOVES_TO= OWNER=ns_own_1
    for name in PATH S3_BUCKET S3_ENDPOINT S3_REGION; do export PGBACKREST_REPO1_$name=x; done
  danger: export TOP=archive
  call: check_bucket.sh
  has_acted: *succeeded
- name: a new shard does not mark the backups of another
  setup: *bucket
  danger: export TOP=archive
  call: mark_bucket.sh
  has_acted: test -e marked
- name: the mark of another owner is respected
  setup: *bucket
  danger: export MARKS=ns_other_1
  call: mark_bucket.sh
  has_acted: *succeeded
