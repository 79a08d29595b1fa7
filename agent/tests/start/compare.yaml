# Who starts beside which archive. The data has begun segment 3 of timeline 1, and has already waited for its peer `b`.
- name: data that has all of the archive starts, and so does any data beside an unreadable one
  setup: &data |
    . "$TESTS/start/prelude.sh"; fact voters "[\"$ROOT/hosts/b\"]"; export RECORDS=; DOWN='exit 137'
    segment 1 3; own=pg_wal/$(name 1 3); seq 40 >>"$own"; mkdir "$ROOT/later"
    stub pg_waldump '[ -z "$RECORDS" ] || echo rmgr: Heap'
    stub postgres 'ls *.signal >replayed; cp "$ROOT"/later/* pg_wal'
    # The archived segment 3 differs from the 101st byte on.
    archive() { rm -rf "$REPOSITORY"/*; { head -c 100 "$own"; echo more; } | tee "$ROOT/longer" | push "$(name 1 3)"; [ $# = 0 ] || echo | push "$(name "$@")"; }
    forks() { printf '1\t%s\n' "$1" | push 00000002.history; }
    runs() { stub on_query "echo ${1:-f}"; }
    start() { touch ../awaited-peers; starts; }
  script: start; echo | push "$(name 1 2)"; start; push "$(name 1 3)" <"$own"; start; archive 1 5; HOOK=$DOWN start; existing ../compared ../awaited-peers
  prints: starts starts starts starts
- name: data that lacks archived WAL waits until another instance runs
  setup: *data
  script: |
    touch standby.signal; archive 1 5; start; archive 2 3; start
    fact othersServe true; start; fact othersServe false; runs; start; runs t; start; runs; fact voters []; start
  prints: >-
    its volume was rolled back its volume was rolled back starts starts its volume was rolled back its volume was rolled back
- name: the first attempt waits for an instance that starts
  setup: *data
  script: |
    touch standby.signal; archive 1 5; runs
    stub on_login 'echo >>asked; [ "$(wc -l <asked)" -gt 2 ] || { echo 57P03: starting >&2; exit 1; }'
    start; rm "$ROOT/asked" ../awaited-peers; starts
  prints: its volume was rolled back starts
- name: the standbys that a single instance is about to get count for nothing
  setup: *data
  script: |
    fact single "{\"pod\": $ME, \"pooler\": \"id\", \"standbys\": \"Joining\"}"; echo id >multigres/single; archive 1 5; runs; start
  prints: its volume was rolled back
- name: an archive that fails is asked again, and one that hangs only once
  setup: *data
  script: |
    archive 1 5; HOOK=$DOWN start; wc -l <"$ROOT/calls"; HOOK='[ "$(wc -l <"$ROOT/calls")" != 2 ] || exit 49' start
  prints: starts 1 its volume was rolled back
- name: an instance lists no directory before the newest one with a segment
  setup: *data
  script: |
    archive 1 256; put "$REPOSITORY/archive/multigres/17-1" "0000000100000002/$(name 1 512)-0.zst.pgbackrest.tmp"
    start; sed 's|.*/||' "$ROOT/calls"
  prints: its volume was rolled back multigres 17-1 0000000100000002 0000000100000001
- name: a primary's segment must equal the archived one
  setup: *data
  script: archive; start; segment 1 4; start; touch standby.signal; start
  prints: its volume was rolled back its volume was rolled back starts
- name: beside retained volumes, an unreadable archive holds the data, and a new copy counts for nobody and waits
  setup: *data
  script: |
    fact retained "[$ME]"; HOOK=$DOWN start; archive 1 5; runs t; start
    touch backup_label; start; fact retained '["b"]'; start; runs; start; fact voters []; start
  prints: its retained volume cannot be its volume was rolled back starts it waits for an instance starts starts
- name: a rolled-back primary joins the others as a new copy, and a former one stays as it is
  setup: *data
  script: |
    runs; mkdir -p pg_replslot/a; archive 2 9; marked() { start; existing *.signal ../copied pg_replslot/a/*; }
    forks 0/3000100; marked; forks 0/4000000; marked
  prints: starts starts standby.signal copied of-primary
- name: a standby votes like a new copy if it lacks WAL that it has replayed, and not if it only lags
  setup: *data
  script: |
    touch standby.signal; archive 1 9; runs
    stub pg_waldump 'case $2 in --end=0/3000200) echo error in WAL record ;; --end=0/3000028) echo could not find a valid record ;; *) exit 0 ;; esac; false'
    votes() { fact reached "{\"b\": $((0x9000000)), \"$1\": $((0x$2))}"; start; rm ../copied && echo copy || echo votes; }
    votes c 9000000; for at in 3000000 3000028 3000100 3000200 4000001; do votes "$POD" "$at"; done
  prints: starts votes starts votes starts votes starts votes starts copy starts copy
- name: a standby starts in an image without pg_waldump
  setup: *data
  script: |
    touch standby.signal; runs; rm "$ROOT/stubs/pg_waldump"; fact reached "{$ME: $((0x3000200))}"
    PATH=$ROOT/stubs "$BUILT" copy-data; echo $?; existing ../copied
  prints: "0"
- name: beside an instance that may be a new copy, the data replays the archive, and starts even if it cannot
  setup: *data
  script: |
    touch standby.signal; archive 1 5; replays() { start; rm replayed && echo replayed || echo unchanged; }
    runs; stub on_login '[ "$PGUSER" = pg_isready ] || { echo 28P01: wrong >&2; exit 1; }'
    replays; RECORDS=yes replays; HOOK=$DOWN replays
    stub on_login '[ "$PGUSER" = pg_isready ] || [ "${PGHOST##*/}" = c ] || exit 2'
    replays; fact voters "[\"$ROOT/hosts/b\", \"$ROOT/hosts/c\"]"; replays; ls *.signal
  prints: starts replayed starts unchanged starts unchanged starts replayed starts unchanged standby.signal
- name: only data that the archive continues catches up, and it is never promoted
  setup: *data
  script: |
    fact catchesUp true; archive 2 9; forks 0/3000100; RECORDS=yes start; forks 0/2000100; start
    archive 1 5; RECORDS=yes start; existing replayed *.signal; start
    segment 1 5; mv "pg_wal/$(name 1 5)" "$ROOT/later"; archive; push "$(name 1 5)" <"$ROOT/later/$(name 1 5)"
    start; cat replayed; ls *.signal
  prints: >-
    its volume has other commits its volume has other commits its volume has other commits the archive does not lead
    starts recovery.signal standby.signal
- name: an interrupted replay leaves a standby
  setup: *data
  script: touch recovery.signal; runs; start; ls *.signal
  prints: starts standby.signal
- name: a standby that was stopped before its primary fetches the end of its last segment by itself
  setup: *data
  script: |
    touch standby.signal; archive; cp "$ROOT/longer" "$ROOT/later/$(name 1 3)"
    fact retained "[$ME]"; start; fact retained []; start; cat replayed
  prints: its volume was rolled back starts recovery.signal
- name: retained data of another request waits
  setup: *data
  script: |
    fact request '"new"'; fact retained "[$ME]"; start; echo old >restore_request; start
    fact retained []; start; fact retained "[$ME]"; fact request '"old"'; start
  prints: starts its retained volume has the starts starts
