# Which volume gets a backup. Of the backups A, B and C, the last has damaged pages.
- name: missing or unfinished data gets the newest complete backup
  setup: &empty |
    . "$TESTS/start/prelude.sh"; cd ..; echo A:false B:false C:true >"$ROOT/backups"; fact advice '"Act"'
    volume() { rm -rf ./* .multigres* "$ROOT/restored" "$ROOT/dev/termination-log"; put . "$@"; }
    result() { starts; grep -so -- '--set=.* --type=standby' "$ROOT/restored"; existing copy-data pg_data/*.* pg_data/multigres/* | grep -v conf; }
  script: |
    volume; result; volume pg_data/PG_VERSION pg_data/backup.manifest pg_data/postmaster.pid; result; volume pg_data/PG_VERSION copy-data/log; result
  prints: >-
    starts --set=B --type=standby MULTIGRES_INITIALIZED starts --set=B --type=standby MULTIGRES_INITIALIZED
    starts --set=B --type=standby MULTIGRES_INITIALIZED
- name: a complete copy is only finished, and other data stays as it is
  setup: *empty
  script: |
    volume pg_data/global/pg_control pg_data/postgresql.auto.conf copy-data/log; result
    for file in pg_data/global/pg_control pg_data/unknown .multigres-bootstrap-in-progress; do volume "$file"; result; done
  prints: starts MULTIGRES_INITIALIZED starts starts starts
- name: a copy is left as a pooler would leave it
  setup: *empty
  script: volume; starts; cut -c -42 pg_data/postgresql.auto.conf; cat pg_data/multigres/MULTIGRES_INITIALIZED
  prints: >-
    starts archive_timeout = '5min' # Archive mode for pgbackrest backups archive_mode = 'on'
    archive_command = 'pgbackrest --stanza=mul initialized
- name: only a directory that pgBackRest recognizes is resumed
  setup: *empty
  script: for file in PG_VERSION backup.manifest other; do volume copy-data/log pg_data/part "pg_data/$file"; starts; existing pg_data/part; done
  prints: starts part starts part starts
- name: partly rewound data is replaced only while the others serve writes
  setup: *empty
  script: |
    volume pg_data/PG_VERSION pg_data/global/pg_control pg_data.rewind; result; existing pg_data.rewind
    fact othersServe true; result; existing pg_data.rewind
  prints: its rewind was aborted and pg_data.rewind starts --set=B --type=standby MULTIGRES_INITIALIZED
- name: only a new shard starts without a backup
  setup: *empty
  script: |
    rm "$ROOT/backups"; WORDS=99; begins() { volume awaited-a-backup "$@"; starts; existing of-a-new-shard; }
    begins; begins of-a-new-shard; begins of-a-new-shard pg_data/global/pg_control
    fact advice null; begins; WORDS=2; fact hadBackup true; begins of-a-new-shard
  prints: >-
    no backup can be read (missing stanza path). Act starts of-a-new-shard starts starts of-a-new-shard no backup of-a-new-shard
- name: beside retained volumes, only an unused one starts without a backup
  setup: *empty
  script: |
    rm "$ROOT/backups"; fact advice null; fact retained "[\"pod-0\", $ME]"; volume; starts
    volume awaited-a-backup; WORDS=99 starts | grep -c "retained data of pod-0 $POD is served"
    fact hadData true; volume; tries; ls
  prints: starts 1 awaited-a-backup libc
- name: only the first attempt waits for the first backup of the shard
  setup: *empty
  script: |
    rm "$ROOT/backups"; HOOK='[ "$(grep -c info "$ROOT/calls")" != 2 ] || echo A:false >"$ROOT/backups"'
    volume awaited-a-backup; result; : >"$ROOT/calls"; volume; result; existing awaited-a-backup
  prints: no backup can be read starts --set=A --type=standby MULTIGRES_INITIALIZED
- name: a copy stays unfinished after a failure
  setup: *empty
  script: |
    DURING='echo "P00  ERROR: [064]: no space left:" >>"$log"; exit 64' WORDS=8; volume; result
  prints: backup B cannot be copied (no space left). --set=B --type=standby copy-data
- name: a copy shows its progress, and stays unfinished after a signal
  setup: *empty
  script: |
    DURING='sleep 99'; volume; multigres-agent copy-data >"$ROOT/log" & await grep -q '^progress' "$ROOT/log"
    kill $!; wait $!; echo $?; grep -m 1 '^progress' "$ROOT/log" | cut -d ' ' -f -3; existing copy-data
  prints: 143 progress 200 800 copy-data
- name: the data of a single instance does not join several, unless it is a backup and the others serve
  setup: *empty
  script: |
    volume pg_data/multigres/single; starts; fact othersServe true; starts; put . pg_data/backup_label; starts; existing pg_data/multigres/single
  prints: the data is that of the data is that of starts
- name: in a new shard, the others wait for the first backup of one instance, but not beyond its turn
  setup: &founding |
    . "$TESTS/start/prelude.sh"; cd ..; rm -r pg_data
    data='{"initdb": [], "role": "", "rule": {"coordinator": "", "policy": "", "quorum": "", "copies": 2}, "backup": {"job": "", "annotations": {}}}'
    turn() { fact founding "{\"pod\": \"$1\", \"until\": $(($(date +%s) + $2)), \"data\": $data}"; starts; ls -A | grep -v '^pg_s\|^pgb'; }
  script: turn other -60; HOOK='[ "$(grep -c info "$ROOT/calls")" != 4 ] || echo A:false >"$ROOT/backups"'; turn other 600
  prints: starts libc of-a-new-shard starts libc pg_data
- name: an instance whose turn has ended or failed leaves an empty volume to its pooler
  setup: *founding
  script: |
    stub initdb :; stub pgctld 'echo tried >>"$ROOT/tries"; mkdir "$PGDATA"; exit 1'; mkdir -p "$ROOT/multigres/bin"; mv "$ROOT/stubs/pgctld" "$ROOT/multigres/bin"
    turn "$POD" -1; turn "$POD" 600; cat "$ROOT/tries"
  prints: starts libc of-a-new-shard starts libc of-a-new-shard tried
