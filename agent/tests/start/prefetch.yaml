# These cases need 1 GiB of room for temporary files.
- name: segments are fetched ahead from the second one in a row, and each only once
  setup: &get |
    . "$TESTS/start/prelude.sh"; export AHEAD= CODE=0
    HOOK='n=${first##*0}; case $second in got) echo "direct$n" >got; exit "$CODE" ;; *) echo "ahead$n" >"$second"; eval "$AHEAD"; exit 0 ;; esac'
    server() { printf '7\n/\n%s\nready\n' "$1" >postmaster.pid; }
    get() { for n; do multigres-agent restore-wal 2 "$(name "${TIMELINE:-1}" "$n")" got >&2 && cat got || echo "code$?"; done; }
    settle() { for lock in ../prefetched/*/*.lock; do flock "$lock" true; done; }
    calls() { sed 's/.*0//' "$ROOT/calls" | sort; }
    server 1; touch recovery.signal
  script: get 1 2 3 4; settle; calls; ls ../prefetched/* | grep -c '[0-9]$'
  prints: direct1 direct2 ahead3 ahead4 1 2 3 4 5 6 2
- name: a standby that waits for a segment asks for no other
  setup: *get
  script: CODE=1; get 1 1 1; calls
  prints: code1 code1 code1 1 1 1
- name: a failed download is not used, and the answer is that of a new request
  setup: *get
  script: AHEAD='exit 1'; get 1 2 3; CODE=103; get 4
  prints: direct1 direct2 direct3 code103
- name: nothing is taken from an earlier server
  setup: *get
  script: get 1 2; settle; server 2; get 3; ls ../prefetched
  prints: direct1 direct2 direct3 7-2
- name: downloads that hang hold up neither a new timeline nor the next single instance
  setup: *get
  script: AHEAD='sleep 99'; (flock 9; get 1 2) 9>lock; TIMELINE=2; get 3; flock -w 30 lock echo free
  prints: direct1 direct2 direct3 free
- name: an open standby waits for one only within its time limit, and only once
  setup: *get
  script: |
    AHEAD='sleep 99'; get 1 2; rm recovery.signal; echo 1 >../archive-patience; get 3
    cat ../archive-patience; echo 48 >../archive-patience; rm ../archive-timeout && get 3
  prints: direct1 direct2 code1 2 direct3
- name: an open standby does not wait for a repository that hangs
  setup: *get
  script: HOOK='sleep 99'; rm recovery.signal; echo 1 >../archive-patience; get 1; cat ../archive-patience
  prints: code1 2
- name: a segment that was fetched ahead is cut at a fork too
  setup: *get
  script: printf '1\t0/3000002\n' >pg_wal/00000002.history; get 1 2 3 4 | tr -s '\0' ' '
  prints: direct1 direct2 ah code1
