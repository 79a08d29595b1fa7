# Both parts of a takeover of the prefix from ns_old_1 by ns_new_1. `claim/tests.rs` has the cases that take minutes.
- name: an owner refuses clients only for a takeover, and a bucket that fails changes nothing
  setup: &owner |
    . "$TESTS/start/prelude.sh"; fact owner '"ns_old_1"'; echo repo1-path=/p >../pgbackrest/pgbackrest.conf
    put "$REPOSITORY" owner/ns_old_1/a/x; touch global/pg_control "$ROOT/run/settings/pg_hba_own.conf"; segment 1 4
    stub on_query 'case $1 in *terminate*) cat left || echo 0 ;; *walfile*) echo 000000010000000000000005 ;; esac'; stub pg_ctl :
    echo 'host all all all scram-sha-256' | tee pg_hba.conf >../pg_hba.conf
    ln -s /bin/sleep postgres; ./postgres 60 & printf '%s\nready\n' $! >postmaster.pid; await grep -q postgres /proc/$!/comm
    ask() { put "$REPOSITORY" owner/ns_new_1/from-ns_old_1-pending-a/x; }
    rule() { echo "$1/$(grep -v pg_isready ../pg_hba.conf | tail -n 1 | cut -d ' ' -f 3 | sed s/multigres_//)"; }
    trusting() { multigres-agent archive-wal 1 "pg_wal/$(name 1 4)"; rule $?; }
    old() { rm -f "$ROOT/run/settings/owned"; trusting; }
    DOWN='[ $command != repo-ls ] || deny'
  script: old; put "$REPOSITORY" owner/ns_new_1/a/x; old; ask; HOOK=$DOWN old; old; HOOK=$DOWN old
  prints: 0/all 0/all 1/all 0/pooler 1/pooler
- name: an owner trusts its mark for half a minute, but not during a takeover
  setup: *owner
  script: |
    old; HOOK=$DOWN trusting; touch ../taken-over; HOOK=$DOWN trusting; rm ../taken-over
    printf %s $(($(cat "$ROOT/run/settings/owned") - 30)) >"$ROOT/earlier"; mv "$ROOT/earlier" "$ROOT/run/settings/owned"; HOOK=$DOWN trusting
  prints: 0/all 0/all 1/all 1/all
- name: a primary says that it has closed only after its last segment, and a standby says nothing
  setup: *owner
  script: |
    ask; touch standby.signal; old; marks ns_new_1; rm standby.signal; cd pg_wal/archive_status
    touch "$(name 1 5).ready"; (cd ../..; old); marks ns_new_1; mv ./*.ready "$(name 1 6).ready"; (cd ../..; old); marks ns_new_1
  prints: >-
    0/pooler from-ns_old_1-pending 0/pooler closing-ns_old_1 from-ns_old_1-pending
    0/pooler closed-ns_old_1 closing-ns_old_1 from-ns_old_1-pending
- name: a primary that cannot end its clients gives no answer, and still archives
  setup: *owner
  script: ask; stub on_query 'exit 1'; old; marks ns_new_1
  prints: 0/pooler from-ns_old_1-pending
- name: without its mark, an owner neither archives nor serves, and it serves again with it
  setup: *owner
  script: |
    ask; mv "$REPOSITORY/owner/ns_old_1" away; old; rm -r "$REPOSITORY/owner/ns_new_1"; old; mv away "$REPOSITORY/owner/ns_old_1"; old
  prints: 1/pooler 0/pooler 0/all
- name: a primary that awaits a standby keeps those rules, and opens only to the pooler
  setup: *owner
  script: |
    ask; echo '# start 1' >../pg_hba.conf; multigres-agent follow-takeover ns_old_1; rule $?; grep ^host ../pg_hba.conf.open; marks ns_new_1
  prints: 0/1 host all multigres_pooler all scram-sha-256 from-ns_old_1-pending
- name: a standby looks for a takeover before its promotion
  setup: *owner
  script: |
    ask; echo '{"revokedBelowTerm": 2}' >../consensus_term.json; echo "synchronous_standby_names = 'a'" >postgresql.auto.conf
    multigres-agent restore-wal 1 00000002.history got >&2; rule $?
  prints: 1/pooler

- name: the new owner removes the mark once the former one has closed, and begins only afterwards
  setup: &retained |
    . "$TESTS/start/prelude.sh"; in_bucket; put "$REPOSITORY" owner/ns_old_1/a/x; touch global/pg_control
    segment 1 4; push "$(name 1 4)" <"pg_wal/$(name 1 4)"; fact retained "[$ME]"
    fact claim '{"owner": "ns_new_1", "former": "ns_old_1", "isNew": true, "awaitsData": true}'
  script: |
    starts & await grep -q 'repo-ls owner/ns_new_1$' "$ROOT/calls"; marks; marks ns_new_1
    put "$REPOSITORY" owner/ns_new_1/closed-ns_old_1-a/x; wait; marks; marks ns_new_1
  prints: ns_new_1 ns_old_1 from-ns_old_1-pending starts ns_new_1 closed-ns_old_1 from-ns_old_1 from-ns_old_1-pending
- name: retained data is compared again with what the former owner has archived last
  setup: *retained
  script: |
    echo | push "$(name 1 5)"; mv "$REPOSITORY"/archive/multigres/17-1/*/"$(name 1 5)"* "$ROOT"; put "$REPOSITORY" owner/ns_new_1/closed-ns_old_1-a/x
    HOOK='[ $command != repo-rm ] || mv "$ROOT"/*.zst "$REPOSITORY"/archive/multigres/17-1/0*/'; starts; marks ns_new_1
  prints: its volume was rolled back closed-ns_old_1 from-ns_old_1-pending
- name: an owner that archives but does not answer keeps its mark
  setup: *retained
  script: find "$REPOSITORY/archive" -type f -exec touch -d '1 hour' {} +; starts; marks
  prints: ns_old_1 still archives and does ns_new_1 ns_old_1
- name: an owner without backups keeps its mark
  setup: *retained
  script: rm -r "$REPOSITORY/archive"; starts; marks
  prints: /p has the mark ns_old_1 ns_old_1
