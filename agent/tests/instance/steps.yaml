- name: an immediate stop waits while WAL is sent to a standby that lags, and no longer
  setup: &steps |
    . "$TESTS/instance/prelude.sh"
    reports() { sed -E 's/ [0-9]{10}/ BEGAN/' "$ROOT/output"; }
    # pgctld keeps the output of these programs, so their reports take another way to its own.
    ln -s /bin/sh "$ROOT/pgctld"; under_pgctld() { PATH=$LINKS:$PATH "$ROOT/pgctld" -c "($1 >&2) & wait" >>"$ROOT/output" & }
  script: |
    postmaster stopping; stub pg_ctl 'ls "$ROOT/data" | grep sent'
    perl -e 'for (1 .. 40) { $0 = "postgres: main: walsender a streaming 0/$_"; select undef, undef, undef, 0.2 } open F, ">../sent"; sleep' &
    as_pgctld pg_ctl stop -m immediate
  prints: sent
- name: a shutdown for which pg_ctl has no patience is reported, and succeeds with its end
  setup: *steps
  script: |
    postmaster stopping; stub pg_ctl false; as_pgctld pg_ctl stop -m fast >"$ROOT/output" &
    await has_lines 1 output; kill $process; wait $!; echo $?; await grep -q ended "$ROOT/output"; reports | uniq
  prints: "0 multigres: shutdown BEGAN 0 0 0 multigres: ended BEGAN"
- name: one that stands still fails
  setup: *steps
  script: postmaster stopping; stub pg_ctl false; as_pgctld pg_ctl stop -m fast >&2; echo $?
  prints: "1"
- name: the checkpoint of pgctld is reported until its client ends
  setup: *steps
  script: |
    stub psql 'until [ -e "$ROOT/go" ]; do sleep 0.1; done'; under_pgctld "exec psql -h /s -c 'CHECKPOINT;' -q"
    await has_lines 1 output; touch "$ROOT/go"; await grep -q ended "$ROOT/output"; reports | uniq
  prints: "multigres: checkpoint BEGAN 0 0 0 multigres: ended BEGAN"
- name: a rewind reports its bytes, and the second of its last progress
  setup: *steps
  script: |
    stub pg_rewind 'case $* in *--dry-run) exit ;; esac; echo "  20480/40960 kB (50%) copied"
      until [ -e "$ROOT/go" ]; do head -c 200000 /dev/zero >/dev/null; sleep 0.1; done'
    under_pgctld 'exec pg_rewind --source-server host=a'
    await grep -q 'rewind [0-9]* [1-9]' "$ROOT/output"; touch "$ROOT/go"; await grep -q ended "$ROOT/output"
    reports | sed -n '1s/BEGAN [0-9]*/BEGAN SECOND/p; $p'
  prints: "multigres: rewind BEGAN SECOND 20971520 41943040 multigres: ended BEGAN"
- name: a recovery is followed before its server has a file, and a late start withdraws the verdict
  setup: *steps
  script: |
    echo 'BACKUP METHOD: pg_rewind' >backup_label; as_pgctld pg_ctl start >"$ROOT/output"; sleep 1; postmaster
    await test -e ../unrewindable; echo ready >>postmaster.pid; await test ! -e ../unrewindable; reports | awk '!seen[$2]++'
  prints: >-
    multigres: recovery BEGAN 0 0 0 multigres: unrewindable the rewound data does not get the WAL that it needs to start
    multigres: ended BEGAN
- name: a step that cannot be judged says why
  setup: *steps
  script: |
    echo 'BACKUP METHOD: pg_rewind' >backup_label.old; stub pg_controldata false; as_pgctld pg_ctl start >"$ROOT/output"; postmaster
    await grep -o '^follow: cannot read the control file' "$ROOT/output"
  prints: "follow: cannot read the control file"
