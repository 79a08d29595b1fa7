# Work that outlives its call.
- name: work gets its arguments as text, and leaves its result
  setup: &setup . "$TESTS/backups/call.sh"
  script: |
    fault '*expire' 'printf "%s\n" "$1" >got'; work '{"Expire": ["$(a) \"b\" \\c"]}'; cat got answer
    fault '*expire' 'echo "ERROR: [056]: no primary" >&2; exit 56'; work '{"Expire": []}'; look a
  prints: '$(a) "b" \c {"Ok":{"Done":null}} {"Ok":{"Failed":"no primary"}}'
- name: the cause of a failure fits into a status
  setup: *setup
  script: |
    fault '*expire' 'printf "ERROR: [056]: %0999d\n" 0; exit 56'; work '{"Expire": []}'; field Failed | wc -L
  prints: "500"
- name: work shows its progress until another id ends it
  setup: *setup
  script: |
    look a; truncate -s 1G "$PGDATA/file"; truncate -s 9G "$PGDATA/pg_wal/file"
    fault '*backup' 'echo "backup file x (8KB, 12.50%) checksum"; echo $$ >own; exec sleep 60'
    begin a '{"Backup": {"job": "j", "creates": false, "options": []}}' >&2; await test -s own
    look a >answer; for bytes in $(field bytes total); do echo $((bytes >> 20)); done
    look b; look a; await has_ended "$(cat own)"
  prints: '{"Ok":"Absent"} 128 1024 {"Ok":"Absent"} {"Ok":"Absent"}'
- name: killed work is absent, even if another process has its number
  setup: *setup
  script: |
    fault '*expire' 'exec sleep 60'; begin a '{"Expire": []}'
    kill -KILL "$(cat "$PLACE/process")"; await has_ended "$(cat "$PLACE/process")"; look a
    setsid sleep 60 & echo $! >"$PLACE/process"; look a; look b; has_ended $! || echo spared
  prints: '{"Ok":{"Running":null}} {"Ok":"Absent"} {"Ok":"Absent"} {"Ok":"Absent"} spared'
- name: the work of an earlier release is ended, and gives no result
  setup: *setup
  script: |
    mkdir -p "$PLACE"; printf a >"$PLACE/id"; echo 0 >"$PLACE/code"; echo 9 9 >"$PLACE/copying"
    setsid sh -c 'echo $$ >"$1/process"; sleep 60; exit' task "$PLACE" & await test -s "$PLACE/process"
    look a; await has_ended $!; ls "$PLACE"
  prints: '{"Ok":"Absent"} polled'
- name: work shares neither the spool nor the lock of the archiver
  setup: *setup
  script: |
    export PGBACKREST_ARCHIVE_ASYNC=y PGBACKREST_PROCESS_MAX=8 PGBACKREST_ARCHIVE_PUSH_QUEUE_MAX=1
    fault '*expire' 'env >variables'; work '{"Expire": []}'
    grep -E 'ASYNC|_MAX|LOCK_PATH|PGPASSFILE' variables | sort | sed "s|$ROOT||"
  prints: PGBACKREST_ARCHIVE_ASYNC=n PGBACKREST_LOCK_PATH=/data/pgbackrest/server-lock PGPASSFILE=/data/pgbackrest/pgbackrest.pgpass
- name: files are archived again, unless they are gone
  setup: *setup
  script: |
    status=$PGDATA/pg_wal/archive_status; touch -d yesterday "$status/000000010000000000000003.done"
    work '{"Queue": [{"timeline": 1, "segment": 2}, {"timeline": 1, "segment": 3}]}'; cat answer; find "$status" -type f -mmin -60 -printf %f
  prints: '{"Ok":{"Done":null}} 000000010000000000000003.ready'
- name: the last commit is that of the first segment that has one
  setup: *setup
  script: |
    for number in 3 2 1; do touch repo/00000001000000000000000$number; done
    stub pg_waldump 'case $* in *3) ;; *) printf "desc: COMMIT 2026-11-30 14:0${2##*0}:0%s.250000 $TZ\n" 1 2 ;; esac; exit 1'
    last() { work "{\"LastCommit\": [$(printf '{"timeline": 1, "segment": %s}\n' "$@" | paste -s -d ,)]}"; field Done Failed; }
    last 3 2 1; last 3; last 4 2; ls "$PLACE" | grep -c ^0
  prints: 2026-11-30T14:02:02.250000Z null the archive has no 000000010000000000000004 0
- name: a served volume is measured by the name of a file
  setup: *setup
  script: |
    export PGBACKREST_REPO1_HOST=server; touch 'repo/10 9 6 5'
    call '{"Measure": {"backups": true}}' | grep -o '"backups":{[^}]*}' >answer; field block all free available
    fault '*repo-ls' 'exit 49'; call '{"Measure": {"backups": true}}' >answer; field backups
  prints: 10 9 6 5 null
