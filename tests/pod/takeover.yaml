# Both parts of a takeover of the prefix `p` from ns_old_1 by ns_new_1.
- name: an owner refuses clients only for a takeover, and a bucket that fails changes nothing
  setup: &owner |
    install hand_over.sh bucket_errors.sh marks.sh hand_over.sh; install mark.sh bucket_errors.sh marks.sh take_over.sh mark_bucket.sh
    export PGBACKREST_REPO1_PATH=$ROOT/p POOLER_ROLE=pooler OWN_SETTINGS=$ROOT/etc; marks=$ROOT/p/owner
    mkdir -p "$marks/ns_old_1/a" "$ROOT/p/backup"; touch global/pg_control "$ROOT/etc/pg_hba_own.conf"
    stub pgbackrest 'for last; do :; done; [ ! -e "$ROOT/down" ] && case $* in
      *recurse*json*) ls "$ROOT/p/$last" 2>/dev/null | sed "s|.*|,\"&/x\":{\"type\":\"file\"}|" ;;
      *json*) echo "{\".\":{\"time\":$(case $last in owner*) echo 1000 ;; *) echo "$WRITTEN" ;; esac)}}" ;;
      *repo-ls) ls "$ROOT/p" ;; *repo-ls*) ls "$ROOT/p/$last" 2>/dev/null || : ;; repo-rm*) rm -r "$ROOT/p/$last" ;; *) mkdir -p "${1#*=}" ;; esac'
    stub psql 'case $* in *terminate*) echo 0 ;; *walfile*) echo 000000010000000000000005 ;; esac'; stub pg_ctl :; stub sleep :
    echo 'host all all all scram-sha-256' | tee pg_hba.conf >../pg_hba.conf
    ln -s /bin/sleep postgres; ./postgres 60 & printf '%s\nready\n' $! >postmaster.pid; await grep -q postgres /proc/$!/comm
    ask() { mkdir -p "$marks/ns_new_1/from-ns_old_1-pending-a"; }
    old() { OWNER=ns_old_1 sh "$ROOT/etc/hand_over.sh" "$@" >&2; echo "$?/$(grep -v pg_isready ../pg_hba.conf | tail -n 1 | cut -d ' ' -f 3)"; }
    entries() { ls "$marks/ns_new_1" | sed 's/-[^-]*$//' | LC_ALL=C sort; }
    new() { OWNER=ns_new_1 FORMER_OWNER=ns_old_1 IS_NEW= AWAITS_DATA=yes sh "$ROOT/etc/mark.sh" "$@" | cut -d ' ' -f 2-4; }
    wal=$ROOT/p/archive/multigres/17-1/0000000100000000; mkdir -p "$wal"; touch "$wal/000000010000000000000004-a"
  script: old; mkdir -p "$marks/ns_new_1/a"; old; ask; touch "$ROOT/down"; old; rm "$ROOT/down"; old; touch "$ROOT/down"; old
  prints: 0/all 0/all 1/all 0/pooler 1/pooler
- name: a primary says that it has closed only after its last segment, and a standby says nothing
  setup: *owner
  script: |
    ask; touch standby.signal; old; entries; rm standby.signal
    touch pg_wal/archive_status/000000010000000000000005.ready; old; entries
    mv pg_wal/archive_status/000000010000000000000005.ready pg_wal/archive_status/000000010000000000000006.ready; old; entries
  prints: >-
    0/pooler from-ns_old_1-pending 0/pooler closing-ns_old_1 from-ns_old_1-pending
    0/pooler closed-ns_old_1 closing-ns_old_1 from-ns_old_1-pending
- name: without its mark, an owner neither archives nor serves, and it serves again with it
  setup: *owner
  script: ask; mv "$marks/ns_old_1" away; old; rm -r "$marks/ns_new_1"; old; mv away "$marks/ns_old_1"; old
  prints: 1/pooler 0/pooler 0/all
- name: a primary that awaits a standby keeps those rules, and opens only to the pooler
  setup: *owner
  script: ask; echo '# start 1' >../pg_hba.conf; old look; grep ^host ../pg_hba.conf.open
  prints: 0/1 host all pooler all scram-sha-256
- name: the new owner removes the mark once the former one has closed, and begins only afterwards
  setup: *owner
  script: |
    export WRITTEN=999; stub sleep 'ls "$ROOT/p/owner" >>"$ROOT/seen"; mkdir "$ROOT/p/owner/ns_new_1/closed-ns_old_1-a"'
    new take; cat "$ROOT/seen"; ls "$marks"; entries; new; entries
  prints: ns_new_1 ns_old_1 ns_new_1 closed-ns_old_1 from-ns_old_1-pending closed-ns_old_1 from-ns_old_1 from-ns_old_1-pending
- name: the new owner waits for no owner that has stopped archiving, and each later attempt says so too
  setup: *owner
  script: export WRITTEN=600; new take; ls "$marks"; new take
  prints: has not answered, ns_new_1 has not answered,
- name: an owner that archives but does not answer keeps its mark
  setup: *owner
  script: export WRITTEN=1061; new take; ls "$marks"
  prints: still archives, and ns_new_1 ns_old_1
- name: an owner without backups keeps its mark
  setup: *owner
  script: rm -r "$ROOT/p/backup" "$ROOT/p/archive"; new take; ls "$marks"
  prints: has the mark ns_old_1
