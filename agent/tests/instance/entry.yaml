- name: the socket of pgctld shows if PostgreSQL accepts connections
  setup: &instance |
    . "$TESTS/instance/prelude.sh"; cd ..; touch pgctld.sock; answer rejects
    started_before() { printf 'start\0-o\0a b' >../run/settings/last-start; touch -d 2020-01-01 ../run/settings/last-start; }
    repeats() { await has_lines 1 starts; sed -n 1,3p ../arguments; grep -m 1 -o '.*, so' ../output; }
  script: |
    container sleep 600
    await ls pgctld.sock.hidden; answer accepts; await ls pgctld.sock; answer silent; await ls pgctld.sock.hidden
  prints: pgctld.sock.hidden pgctld.sock pgctld.sock.hidden
- name: a postmaster that stays silent ends the container
  setup: *instance
  script: postmaster; answer silent; container sleep 600; wait $!; echo $?; cat ../output
  prints: 143 PostgreSQL has not answered for 20 s, so its container ends.
- name: a recovery does not
  setup: *instance
  script: postmaster; container sleep 600; rounds 24; wc -l <../output
  prints: "0"
- name: nor does another process with the number of a former postmaster
  setup: *instance
  script: process other; echo $process >pg_data/postmaster.pid; answer silent; container sleep 600; rounds 24; wc -l <../output
  prints: "0"

- name: a server that has crashed is started again
  setup: *instance
  script: |
    touch consensus_term.json; started_before; postmaster ready; answer accepts; container sleep 600
    rounds 2; answer silent; kill -KILL $process; repeats
  prints: start -o a b PostgreSQL has crashed, so
- name: one that pgctld has stopped has not crashed
  setup: *instance
  script: |
    touch consensus_term.json; started_before; postmaster ready; answer accepts; container sleep 600
    rounds 2; answer silent; stub pg_ctl "[ \$1 != stop ] || exec kill $process; $(tail -n 1 ../stubs/pg_ctl)"; as_pgctld pg_ctl stop; repeats
  prints: start -o a b The pooler does not start PostgreSQL, so
- name: the start of an earlier container is repeated only for an instance that has served
  setup: *instance
  script: started_before; answer silent; container sleep 600; rounds 10; wc -l <../starts; echo id >pg_data/multigres/single; repeats
  prints: 0 start -o a b The pooler does not start PostgreSQL, so
- name: nor is it repeated while a process of a server is left
  setup: *instance
  script: |
    touch consensus_term.json; started_before; process postgres; answer silent; container sleep 600
    rounds 10; wc -l <../starts; kill $process; repeats
  prints: 0 start -o a b The pooler does not start PostgreSQL, so
- name: or during a rewind
  setup: *instance
  script: |
    touch consensus_term.json; started_before; answer silent; container sleep 600
    stub pg_rewind 'until [ -e "$ROOT/go" ]; do sleep 0.1; done'; rewind >&2 &
    rounds 10; grep -c repeated ../output; touch ../go; repeats
  prints: 0 start -o a b The pooler does not start PostgreSQL, so
- name: or while a start of the pooler is being prepared
  setup: *instance
  script: |
    touch consensus_term.json; answer silent; container sleep 600; rounds 1
    stub pg_controldata 'sleep 600'; as_pgctld pg_ctl start >&2 & rounds 11; grep -c repeated ../output
  prints: "0"
- name: or while the pooler keeps trying
  setup: *instance
  script: |
    touch consensus_term.json; answer silent; container sleep 600
    for _ in $(seq 11); do rounds 1; as_pgctld pg_ctl start -o 'a b' >&2; done; grep -c repeated ../output; : >../starts; repeats
  prints: 0 start -o a b The pooler does not start PostgreSQL, so

- name: pgctld finds the links first, gets the signal after PostgreSQL has ended, and gives the exit code
  setup: *instance
  script: |
    postmaster ready
    container sh -c "trap 'grep -qs \"^State:.[^Z]\" /proc/$process/status || exit 4; exit 5' TERM; echo \${PATH%%:*} >path; while sleep 0.1; do :; done"
    await test -s path; kill $!; wait $!; echo $?; sed "s|$ROOT||" path
  prints: 4 /agent/postgres
- name: a pgctld that hangs does not use up the grace period
  setup: *instance
  script: container sh -c 'trap "" TERM; touch runs; exec sleep 600'; await test -e runs; kill $!; wait $!; echo $?
  prints: "137"
- name: a watchdog that is killed comes back
  setup: *instance
  script: |
    container sleep 600; rounds 1
    for child in $(cat /proc/$!/task/$!/children); do ! grep -q watch /proc/$child/cmdline || { kill -KILL $child; echo killed; }; done
    rounds 3
  prints: killed
- name: new lines of the log are copied, and a full one is moved aside
  setup: *instance
  script: |
    yes old | head -c 16777216 >postgresql.log; container sleep 600; await test -e postgresql.log.1
    echo new >../run/settings/log-pipe; await test -s postgresql.log; cat ../output postgresql.log; wc -c <postgresql.log.1
  prints: postgresql:new new 16777216
- name: the loops are silent while nothing fails, and log each error once
  setup: *instance
  script: |
    settings '{"slotsDatabase": "app"}'; stub on_query 'echo >>refused; echo no such table >&2; exit 1'; touch ../refused
    container sleep 600; rounds 3; wc -l <../output
    postmaster ready; await has_lines 3 refused; cat ../output
    rm ../var/run/secrets/multigres/password; await grep -o '^instance: ' ../output
  prints: "0 slots: no such table instance:"
