# The starts of the first instance. A promotion prints `start rule stop`, and the start that pgctld has asked for prints `serves`.
- name: a first copy and an interrupted promotion are promoted
  setup: &single |
    . "$TESTS/start/prelude.sh"; touch pg_hba.conf "$ROOT/etc/pgctld/postgresql.conf"
    noted "Min recovery ending loc's timeline" 1; noted 'Minimum recovery ending location' 0/4000000
    stub pg_ctl 'case $1$2 in start--silent) printf "1\nready\n" >postmaster.pid; echo start ;; stop*) rm postmaster.pid; echo stop ;; *) echo serves ;; esac >>"$ROOT/steps"'
    stub on_query 'echo rule >>steps'; echo | push 00000009.history
    single() { fact single "{\"pod\": \"${3:-$POD}\", \"pooler\": \"${2:-a_b-0}\", \"standbys\": \"$1\"}"; }; single None
    copy() { echo 'START TIMELINE: 9' >backup_label; touch standby.signal; }
    served() { echo a_b-0 >multigres/single; }
    setting() { echo "$1 = '$2'" >postgresql.auto.conf; }
    waits() { setting synchronous_standby_names 'ANY 1 (a)'; touch standby.signal; }
    # Prints the steps, and then the markers of the data or the start of the refusal. The next start has new data.
    start() {
      : >"$ROOT/steps"; "$LINKS/pg_ctl" start >"$ROOT/said" 2>&1; code=$?; cat "$ROOT/steps"
      if [ $code = 0 ]; then existing standby.signal; cat multigres/single; else sed -n 's/^pg_ctl: //p' "$ROOT/said" | cut -d ' ' -f "${WORDS:--6}" | tr -d ,; fi
      rm -f backup_label *.signal multigres/single; : >postgresql.auto.conf; echo /
    }
  script: |
    copy; start; copy; touch multigres/single; start; copy; setting primary_conninfo ''; start
    echo | push 0000000A.history; touch multigres/single; start
  prints: start rule stop serves a_b-0 / start rule stop serves a_b-0 / start rule stop serves a_b-0 / start rule stop serves a_b-0 /
- name: data that has served is promoted again only for another pooler
  setup: *single
  script: served; start; served; touch standby.signal; start; served; single None other_b-0; start
  prints: serves a_b-0 / serves a_b-0 / start rule stop serves other_b-0 /
- name: the data for the first backup starts as it is, unless the shard had a backup
  setup: *single
  script: touch ../.multigres-bootstrap-in-progress; start; fact hadBackup true; start
  prints: serves / the data is lost and no /
- name: a copy that may lack commits does not serve
  setup: *single
  script: |
    copy; served; start; copy; HOOK=deny start; touch multigres/single; echo 'BACKUP METHOD: pg_rewind' >backup_label; start
    copy; echo | push 0000000A.history; start
  prints: >-
    the only instance has lost its / the archive cannot be read. Make / the only instance has lost its /
    the only instance has lost its /
- name: neither does the data of several instances, nor another pod
  setup: *single
  script: |
    WORDS=8-9; touch standby.signal; start; copy; waits; start; copy; setting primary_conninfo host=a; start
    WORDS=3-5; copy; single None a_b-0 pod-1; start
  prints: several instances / several instances / several instances / only pod pod-1 /
- name: a promotion counts only with its rule and its archived history
  setup: *single
  script: |
    copy; touch pg_wal/archive_status/0000000A.history.ready; start; rm pg_wal/archive_status/*
    copy; stub on_query 'echo no such table >&2; exit 1'; start
  prints: start rule stop the new timeline is not archived. / start stop no such table /
- name: no server starts on a volume that another may use
  setup: *single
  script: served; exec 8>../single.lock; flock 8; start
  prints: another server may still use this /
- name: an instance that gets standbys promotes itself only while it has its marker
  setup: *single
  script: |
    single Joining; served; touch standby.signal; start; served; waits; start; waits; start; copy; served; start
    single Joining a_b-0 pod-1; copy; served; start
  prints: serves a_b-0 / serves a_b-0 / serves standby.signal / the only instance has lost its / serves standby.signal /
- name: an instance with standbys never promotes itself
  setup: *single
  script: single Joined; copy; served; start; served; waits; start; served; start
  prints: serves standby.signal / serves standby.signal / the data is from the time /
