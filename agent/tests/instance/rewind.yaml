- name: PostgreSQL 15 is rewound only after a checkpoint of its source
  setup: &rewind |
    . "$TESTS/instance/prelude.sh"
    timelines() { : >"$ROOT/control"; noted "Latest checkpoint's TimeLineID" $1; noted "Min recovery ending loc's timeline" $2; }
    diverged() { stub pg_rewind "echo servers diverged at WAL location ${2:-0/3000100} on timeline ${3:-1}; $1"; }
    uses() { as_pgctld pg_ctl start >&2 && echo starts; rewind --dry-run >&2 && echo rewinds; echo .; }
  script: |
    stub psql '[ "$5" != CHECKPOINT ] || echo "$5 on $3" >>"$ROOT/output"; echo acknowledged'
    echo 16 >PG_VERSION; rewind; cat "$ROOT/output"; echo 15 >PG_VERSION; rewind; cat "$ROOT/output"
  prints: rewound rewound CHECKPOINT on host=a
- name: no instance is rewound to a deposed primary, but to one that is being promoted
  setup: *rewind
  script: |
    try() { stub psql "echo $1"; timelines $2 $3; rewind | grep -o 'rewound\|no rewind required: .* deposed primary' | cut -d ' ' -f 1; }
    try 0000001E 31 0; try 0000001E 30 31; try 0000001F 31 0; try 00000020 31 9; try acknowledged 31 0; try standby 31 0
    try '$([ -e asked ] && echo 00000020 || echo standby; : >asked)' 31 0
  prints: no no rewound rewound rewound no rewound
- name: nothing is rewound without an answer, and a dry run then has nothing to do
  setup: *rewind
  script: |
    try() { stub psql "$1"; rewind 2>../said; echo $?; grep -o 'not tell\|cannot be read' ../said; rewind --dry-run | cut -d : -f 1; }
    try 'exit 2'; try 'echo acknowledged; exit 2'; try 'echo nonsense'; try 'echo 00000002'
  prints: >-
    1 not tell no rewind required 1 not tell no rewind required 1 not tell no rewind required 1 cannot be read no rewind required
- name: the source is asked with the present password, and with the role of the pooler if the data has it
  setup: *rewind
  script: |
    stub pg_rewind 'echo "$2 $PGPASSWORD"'; printf '%s\n' '*:*:*:own:a:b\d' >../pgbackrest/pgbackrest.pgpass; export PGPASSWORD=old
    rewind; touch has_pooler_role; rewind
  prints: host=a a:b\d host=a user=multigres_pooler a:b\d
- name: a failed rewind keeps the diverged WAL once, and archives what is before the fork
  setup: *rewind
  script: |
    for number in 2 3; do segment 1 $number; touch pg_wal/archive_status/00000001000000000000000$number.ready; done
    try() { diverged $1; rewind >&2; echo $?; ls .. | grep 'rewind\(able\)*$'; }
    try false; mv ../rewound/*Z ../rewound/1Z; try false; ls ../rewound/*Z pg_wal/archive_status | grep ^0 | cut -c 24-; try true
  prints: 1 unrewindable 1 unrewindable 3 2.done 3.ready 0
- name: a dry run ends as soon as the pooler has its answer
  setup: *rewind
  script: diverged 'exec sleep 600'; rewind --dry-run; echo $?
  prints: servers diverged at WAL location 0/3000100 on timeline 1 0
- name: rewound data that has never started may be replaced
  setup: *rewind
  script: |
    stub pg_rewind false; try() { rewind --dry-run; echo $?; ls .. | grep unrewindable; }
    try; echo 'BACKUP METHOD: pg_rewind' >backup_label; try
  prints: 1 1 unrewindable
- name: discarded WAL is kept within bounds
  setup: *rewind
  script: |
    diverged : 0/30000A0 2
    try() {
      rm -rf ../rewound; mkdir -p ../rewound/1Z ../rewound/2Z ../rewound/3Z
      for timeline in 1 2; do
        for number in $(seq $1); do segment $timeline $number; done
        cp pg_wal/000000010000000000000001 pg_wal/0000000${timeline}0000000000000020
      done
      rewind >&2; sed "s|$ROOT||; s/[0-9T]*Z/NOW/" ../rewound/notice; ls ../rewound | grep ^.Z; ls ../rewound/*T*Z | cut -c 8,23-
    }
    try 4; try 18
  prints: >-
    after 0/30000A0 on timeline 2; /data/rewound/NOW has 2 of its 2 segments 2Z 3Z 203 204
    after 0/30000A0 on timeline 2; /data/rewound/NOW has 8 of its 16 segments 2Z 3Z 203 204 205 206 207 208 209 20A
- name: it leaves room for the rewind
  setup: *rewind
  script: |
    diverged :; segment 1 3; mkdir ../rewound
    for size in 256 257; do
      unshare --user --map-root-user --mount sh -c "mount -t tmpfs -o size=${size}M none ../rewound &&
        $LINKS/pg_rewind --source-server host=a >&2 && grep -o 'has . of' ../rewound/notice"
    done
  prints: has 0 of has 1 of
- name: the last synchronous standbys are the default after a rewind
  setup: *rewind
  script: |
    for names in 'ANY 1 (a)' 'ANY 1 (b)' ''; do echo "synchronous_standby_names = '$names'" >postgresql.auto.conf; rewind >&2; done
    as_pgctld pg_ctl start; as_pgctld pg_ctl start; cat postgresql.auto.conf $(cut -d "'" -f 2 postgresql.conf)
  prints: synchronous_standby_names = 'ANY 1 (b)'
- name: partly rewound data is not used
  setup: *rewind
  script: |
    try() { stub pg_rewind "case \$* in *--progress\ --dry-run) exit ;; esac; $1"; rewind $2 >&2; stub pg_rewind :; uses; }
    try 'echo rewinding from 0/1' -R; try 'echo no connection; exit 1' -R; try 'echo rewinding from 0/1; exit 1' --dry-run
    try 'echo rewinding from 0/1; exit 1' -R; rm ../pg_data.rewind; try 'exit 1' -R
  prints: starts rewinds . starts rewinds . starts rewinds . . .
- name: a rewind outlives its caller, and leaves a standby
  setup: *rewind
  script: |
    stub pg_rewind 'case $* in *--dry-run) exit ;; esac; : >../began; until [ -e ../go ]; do sleep 0.1; done; echo rewinding from 0/1'
    { "$LINKS/pg_rewind" --source-server host=a & await test -e ../began; kill -KILL $!; wait; uses; : >../go; } | cat
    uses; ls standby.signal
  prints: . rewinding from 0/1 starts rewinds . standby.signal
- name: the source archives its newest WAL, unless the instance streams from its start
  setup: *rewind
  script: |
    stub pg_rewind 'echo rewinding from'; stub psql 'echo "$5" >>"$ROOT/output"; echo acknowledged'
    for option in -R --no-sync; do rewind $option >&2; grep -c pg_switch_wal "$ROOT/output"; done
  prints: 0 1
