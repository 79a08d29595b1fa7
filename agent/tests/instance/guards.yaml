# ../common/guards.rs explains the fields. Commands run in $PGDATA.
- name: clients stay out of a restarted primary
  setup: &start |
    . "$TESTS/instance/prelude.sh"
    echo 'host all all all scram-sha-256' >pg_hba.conf
    echo pg1-user=multigres_pooler >../pgbackrest/pgbackrest.conf
    stub postgres 'case $2 in sync*) echo "$STANDBYS" ;; *) echo 99 ;; esac'
  danger: export STANDBYS='ANY 1 (b)'
  call: as_pgctld pg_ctl start
  has_acted: test -s "$ROOT/starts" && grep -q '^host all all' ../pg_hba.conf
- name: clients stay out after a takeover
  setup: *start
  danger: touch ../taken-over
  call: as_pgctld pg_ctl start
  has_acted: test -s "$ROOT/starts" && grep -q '^host all all' ../pg_hba.conf
- name: no server starts without the user's rules
  setup: *start
  danger: echo 'host all app all reject' >"$ROOT/etc/pgctld/pg_hba_own.conf"
  call: as_pgctld pg_ctl start
  has_acted: test -s "$ROOT/starts" && ! grep -q reject ../pg_hba.conf
- name: no server starts without its former synchronous standbys
  setup: *start
  danger: touch ../synchronous.conf
  call: as_pgctld pg_ctl start
  has_acted: test -s "$ROOT/starts" && ! grep -q synchronous.conf "$ROOT/run/settings/main.conf"
- name: partly rewound data does not start
  setup: *start
  danger: touch ../pg_data.rewind
  call: as_pgctld pg_ctl start
  has_acted: test -s "$ROOT/starts"
- name: a history that continues the WAL stays
  setup: |
    . "$TESTS/instance/prelude.sh"; touch standby.signal
    noted "Min recovery ending loc's timeline" 1; noted 'Minimum recovery ending location' 0/4000000
    printf '1\t0/3000000\n' >pg_wal/00000002.history
  danger: printf '1\t0/5000000\n' >pg_wal/00000002.history
  call: as_pgctld pg_ctl start
  has_acted: "! ls pg_wal | grep -q history"

- name: nothing is rewound to a deposed primary
  setup: &rewind |
    . "$TESTS/instance/prelude.sh"
    noted "Latest checkpoint's TimeLineID" 1; noted "Min recovery ending loc's timeline" 2
    stub psql 'case $* in *CHECKPOINT) touch checkpoint ;; *) echo "${TIMELINE:-00000003}" ;; esac'
    stub pg_rewind 'echo servers diverged at WAL location 0/3000100 on timeline 2; echo rewinding from
      case $* in *--dry-run*) ;; *) touch rewound ;; esac'
  danger: export TIMELINE=00000001
  call: rewind
  has_acted: test -e rewound
- name: nothing is rewound under a server that was started again
  setup: *rewind
  danger: |
    (exec 7>"$ROOT/run/settings/last-start"; flock 7; touch locked; sleep 0.3; postmaster 7>&-) & await test -e locked
  call: rewind
  has_acted: test -e rewound
- name: no WAL is discarded without a copy
  setup: *rewind
  danger: segment 2 3
  call: rewind
  has_acted: test -e rewound -a ! -e ../rewound/*Z/000000020000000000000003
- name: the synchronous standbys outlast a rewind
  setup: *rewind
  danger: echo "synchronous_standby_names = 'a'" >postgresql.auto.conf
  call: rewind
  has_acted: test -e rewound -a ! -s ../synchronous.conf
- name: PostgreSQL 15 is rewound only after a checkpoint
  setup: *rewind
  danger: echo 15 >PG_VERSION
  call: rewind
  has_acted: test -e rewound -a ! -e checkpoint

- name: a repository that was used is not removed
  setup: |
    stub pgbackrest 'case $* in *create) false ;; *ls\ backup) echo "{$FILES}" ;; *ls\ archive) echo {} ;; *repo-rm*) touch removed ;; esac'
  danger: |
    export FILES='"multigres/1F/backup.manifest": {"type": "file"}'
  call: multigres-agent pooler pgbackrest --stanza=a --config=b stanza-create
  has_acted: test -e removed
