- name: waiting segments are pushed at once, and marked as done
  setup: &push |
    export WAL_PROCESSES=3
    queue() { for n; do touch "pg_wal/archive_status/$(printf %08X 1 $((n / 256)) $((n % 256))).ready"; done; }
    push() { sh "$LIVE/archive_wal.sh" "pg_wal/$(printf %08X 1 0 "$1")" pgbackrest; echo $?; }
    states() { ls pg_wal/archive_status | cut -c 23-; }
  script: |
    stub pgbackrest 'echo >>began; until [ "$(wc -l <began)" = 3 ]; do sleep 0.01; done'
    queue 254 255 256 257 258; push 254; states
  prints: 0 FE.ready FF.done 00.done 01.ready 02.ready
- name: the newest segment is left to PostgreSQL, and none after a gap is pushed
  setup: *push
  script: stub pgbackrest true; queue 1 2 3 5 6; push 1; push 3; states
  prints: 0 0 01.ready 02.done 03.ready 05.ready 06.ready
- name: nothing is marked after a push that fails or is killed
  setup: *push
  script: |
    stub pgbackrest 'echo "$1"; case $1 in *2) eval "$END" ;; esac'; queue 1 2 3 4 5
    for END in 'exit 1' 'exit 137' 'kill -KILL $PPID'; do export END; push 1; push 2; done; states
  prints: 0 1 0 1 0 1 01.ready 02.ready 03.ready 04.ready 05.ready
- name: nothing counts as pushed if no push begins
  setup: *push
  script: stub xargs 'exit 137'; queue 1 2 3; push 1; states
  prints: 1 01.ready 02.ready 03.ready
- name: a different copy in the archive stops the queue only if it lacks records of this history
  setup: &conflict |
    queue() { for n; do echo own >"pg_wal/$(printf %08X 1 0 "$n")"; touch "pg_wal/archive_status/$(printf %08X 1 0 "$n").ready"; done; }
    push() { sh "$LIVE/archive_wal.sh" "pg_wal/$(printf %08X "${TIMELINE:-1}" 0 "$1")${2:-}" pgbackrest; echo $?; }
    stub pgbackrest 'case $* in *archive-get*) echo owl >"$7"; exit "${GET:-0}" ;; *4) ;; *) exit "${CODE:-45}" ;; esac'
    stub pg_waldump '[ "$1" != --quiet ] || exit "${IS_CUT:-0}"; [ "$1" = --start=0/3000002 ] && [ -z "${RECORDS:-}" ] || echo rmgr: Heap'
    printf '1\t0/9000100\n' >pg_wal/00000003.history; queue 3
  script: push 3; (export RECORDS=yes; push 3); (export IS_CUT=1; push 3); ls ..
  prints: 0 45 45 pg_data pg_sockets pgbackrest
- name: the segment of a fork and those of an abandoned timeline need no comparison
  setup: *conflict
  script: export GET=1; push 8; push 9; push 9 .partial; push 3 .partial; push 10; TIMELINE=2; push 3
  prints: 45 0 0 0 0 0
- name: no segment of the own timeline is skipped, and none after another failure
  setup: *conflict
  script: (TIMELINE=3; push 9); (export CODE=82; push 9); rm pg_wal/*.history; push 3
  prints: 45 82 45
- name: a skipped segment does not hold up those that were pushed with it
  setup: *conflict
  script: export WAL_PROCESSES=3; queue 4 5 6; (export RECORDS=yes; push 3); push 3; ls pg_wal/archive_status | cut -c 23-
  prints: 45 0 03.ready 04.done 05.ready 06.ready
- name: before a rewind, only a different copy in the archive lets the later pushes go on
  setup: *conflict
  script: |
    . "$LIVE/lib.sh"; eval "$(sed -n '/^archive_until/,/^}/p' "$LIVE/pg_rewind.sh")"; queue 4
    for CODE in 82 45; do export CODE; archive_until 0/9000000; ls pg_wal/archive_status | cut -c 23-; done
  prints: 03.ready 04.ready 03.ready 04.done
- name: a history file is pushed alone
  setup: *push
  script: stub pgbackrest 'echo "$1"; exit 82'; sh "$LIVE/archive_wal.sh" pg_wal/00000002.history pgbackrest 2>&1; echo $?
  prints: pg_wal/00000002.history 82
- name: a single push that is killed counts as a failure too
  setup: *push
  script: stub pgbackrest 'kill -KILL $$'; queue 1; push 1
  prints: "1"
- name: only a backlog is compressed with the lowest level
  setup: *push
  script: stub pgbackrest 'echo "level${PGBACKREST_COMPRESS_LEVEL:-}" >>calls'; queue 1 2 3; push 1; push 3; cat calls
  prints: 0 0 level1 level1 level
- name: only a pod with the variable gets the command
  setup: install pg_ctl pg_ctl.sh; stub pg_ctl 'echo "$*"'
  script: for n in '' 2; do WAL_PROCESSES=$n "$ROOT/etc/pg_ctl" start | grep -c 'archive_wal.sh %p pgbackrest'; done
  prints: 0 1

- name: segments are fetched ahead from the second one in a row, and each only once
  setup: &get |
    export WAL_PROCESSES=2 AHEAD=
    stub stat 'case $1 in -f) echo "${FREE:-64} * 16777216" ;; *) exec /usr/bin/stat "$@" ;; esac'
    stub pgbackrest 'n=${4##*0}; echo "$n" >>calls
      case $5 in got) echo "direct$n" >got; exit "${CODE:-0}" ;; *) echo "ahead$n" >"$5"; eval "$AHEAD" ;; esac'
    server() { printf '7\n/\n%s\nready\n' "$1" >postmaster.pid; }
    get() { for n; do sh "$LIVE/restore_wal.sh" "$(printf %08X "${TIMELINE:-1}" 0 "$n")" got && cat got || echo "code$?"; done; }
    settle() { for lock in ../prefetched/*/*.lock; do flock "$lock" true; done; }
    server 1; touch recovery.signal
  script: get 1 2 3 4; settle; sort calls; ls ../prefetched/* | grep -c '[0-9]$'
  prints: direct1 direct2 ahead3 ahead4 1 2 3 4 5 6 2
- name: a standby that waits for a segment asks for no other
  setup: *get
  script: export CODE=1; get 1 1 1; cat calls
  prints: code1 code1 code1 1 1 1
- name: a failed download is not used, and the answer is that of a new request
  setup: *get
  script: AHEAD='exit 1'; get 1 2 3; export CODE=103; get 4
  prints: direct1 direct2 direct3 code103
- name: nothing is taken from an earlier server
  setup: *get
  script: get 1 2; settle; server 2; get 3; ls ../prefetched
  prints: direct1 direct2 direct3 7-2
- name: downloads that hang hold up neither a new timeline nor the next single instance
  setup: *get
  script: AHEAD='sleep 99'; (flock 9; get 1 2) 9>lock; TIMELINE=2; get 3; flock -n lock echo free
  prints: direct1 direct2 direct3 free
- name: an open standby waits for one only within its time limit, and only once
  setup: *get
  script: |
    AHEAD='sleep 99'; get 1 2; rm recovery.signal; get 3
    cat ../archive-patience; rm ../archive-timeout && get 3
  prints: direct1 direct2 code1 6 direct3
- name: a segment that was fetched ahead is cut at a fork too
  setup: *get
  script: printf '1\t0/3000002\n' >pg_wal/00000002.history; get 1 2 3 4 | tr -s '\0' ' '
  prints: direct1 direct2 ah code1
- name: nothing is fetched ahead to a volume with little or unknown room
  setup: *get
  script: export FREE=63; get 1 2 3; stub stat 'exit 1'; get 4 5
  prints: direct1 direct2 direct3 direct4 direct5

- name: an instance lists no directory before the newest one with a segment
  setup: |
    stub pgbackrest 'for path; do :; done; echo "${path##*/}" >>calls; echo P00 WARN: option; ls -r "$path"'
    pushed() { at=$(printf %08X 1 "$1"); mkdir -p "archive/multigres/17-1/$at"; touch "archive/multigres/17-1/$at/$at$(printf %08d-%040d 0 0).$2"; }
  script: pushed 0 zst; pushed 1 zst; pushed 2 zst.pgbackrest.tmp; . "$LIVE/lib.sh"; newest_archived | cut -d / -f 3; cat calls
  prints: 0000000100000001 multigres 17-1 0000000100000002 0000000100000001
- name: the replay of a Job prints a line only if it has advanced
  setup: |
    eval "$(sed -n '/^is_recovered/,/^}/p' "$LIVE/../jobs/replay.sh")"; SERVER_LOG=log
    start() { :; }; pg_ctl() { :; }; say() { echo "$1"; }; sql() { [ "$round" -lt 250 ] || echo f; }
    sleep() { case $round in 1 | 130) echo "LOG:  restored log file \"$round\" from archive" >>log ;; esac; }
  script: is_recovered; echo $?
  prints: replays 1 replays 130 0
