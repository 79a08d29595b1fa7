- name: waiting segments are pushed at once, and marked as done
  setup: &push |
    . "$TESTS/start/prelude.sh"
    queue() { for n; do echo own >"pg_wal/$(name 1 "$n")"; touch "pg_wal/archive_status/$(name 1 "$n").ready"; done; }
    send() { multigres-agent archive-wal "${PROCESSES:-3}" "pg_wal/$(name "${TIMELINE:-1}" "$1")${2:-}"; echo $?; }
    states() { ls pg_wal/archive_status | cut -c 23-; }
  script: |
    HOOK='until [ "$(wc -l <"$ROOT/calls")" = 3 ]; do sleep 0.01; done'
    queue 254 255 256 257 258; send 254; states; find "$REPOSITORY" -type f | wc -l
  prints: 0 FE.ready FF.done 00.done 01.ready 02.ready 3
- name: the newest segment is left to PostgreSQL, and none after a gap is pushed
  setup: *push
  script: queue 1 2 3 5 6; send 1; send 3; states
  prints: 0 0 01.ready 02.done 03.ready 05.ready 06.ready
- name: nothing is marked after a push that fails or is killed
  setup: *push
  script: |
    queue 1 2 3 4 5; for end in 'exit 1' 'exit 137' 'kill -KILL $$'; do HOOK="case \$first in *2) $end ;; esac"; send 1; send 2; done; states
  prints: 0 1 0 1 0 1 01.ready 02.ready 03.ready 04.ready 05.ready
- name: nothing counts as pushed if no push begins
  setup: *push
  script: queue 1 2 3; PATH=$ROOT/agent multigres-agent archive-wal 3 "pg_wal/$(name 1 1)"; echo $?; states
  prints: 1 01.ready 02.ready 03.ready
- name: a history file is pushed alone, with the settings of the pooler
  setup: *push
  script: |
    queue 1 2 3; HOOK='echo "${PGBACKREST_CONFIG#"$ROOT"}" >>"$ROOT/calls"; exit 82'
    multigres-agent archive-wal 3 pg_wal/00000002.history; echo $?; cat "$ROOT/calls"
  prints: 82 archive-push pg_wal/00000002.history /data/pgbackrest/pgbackrest.conf
- name: only a backlog is compressed with the lowest level, and only with zstd
  setup: *push
  script: |
    HOOK='echo "level${PGBACKREST_COMPRESS_LEVEL:-}" >>levels'; queue 1 2 3; send 1; send 3
    queue 2; export PGBACKREST_COMPRESS_TYPE=gz; send 1; cat levels
  prints: 0 0 0 level1 level1 level level level
- name: a primary drops the segments that it has fetched ahead
  setup: *push
  script: put .. prefetched/1-1/asked; queue 1; send 1; existing ../prefetched
  prints: "0"

- name: a different copy in the archive stops the queue only if it lacks records of this history
  setup: &conflict |
    . "$TESTS/start/prelude.sh"; export CODE=45 RECORDS= IS_CUT=0
    queue() { for n; do echo own >"pg_wal/$(name 1 "$n")"; touch "pg_wal/archive_status/$(name 1 "$n").ready"; done; }
    send() { multigres-agent archive-wal 3 "pg_wal/$(name "${TIMELINE:-1}" "$1")${2:-}"; echo $?; }
    HOOK='case $command/$first in archive-get* | *4) ;; *) exit "$CODE" ;; esac'; echo owl | push "$(name 1 3)"
    stub pg_waldump '[ "$1" != --quiet ] || exit "$IS_CUT"; [ "$1" = --start=0/3000002 ] && [ -z "$RECORDS" ] || echo rmgr: Heap'
    printf '1\t0/9000100\n' >pg_wal/00000003.history; queue 3
  script: send 3; RECORDS=yes send 3; IS_CUT=1 send 3; ls ..
  prints: 0 45 45 pg_data pg_sockets pgbackrest
- name: the segment of a fork and those of an abandoned timeline need no comparison
  setup: *conflict
  script: send 8; send 9; send 9 .partial; send 3 .partial; send 10; TIMELINE=2; send 3
  prints: 45 0 0 0 0 0
- name: no segment of the own timeline is skipped, and none after another failure or without a history
  setup: *conflict
  script: (TIMELINE=3; send 9); CODE=82 send 9; true >pg_wal/00000003.history; send 9; rm pg_wal/*.history; send 3
  prints: 45 82 45 45
- name: a skipped segment does not hold up those that were pushed with it
  setup: *conflict
  script: queue 4 5 6; RECORDS=yes send 3; send 3; ls pg_wal/archive_status | cut -c 23-
  prints: 45 0 03.ready 04.done 05.ready 06.ready
