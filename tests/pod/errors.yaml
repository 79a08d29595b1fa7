- name: a lasting error appears once in ten minutes, and the output passes as it is
  setup: &library . "$ROOT/etc/lib.sh"
  script: |
    loop() { for word in a b a b; do echo "$word" >&2; echo out; done; await grep -q b ../log; echo 600.0 >"$ROOT/uptime"; echo a >&2; }
    log_errors loop loop 2>../log; cat ../log
  prints: "out out out out loop: a loop: b loop: a"
- name: errors that keep changing do not flood the log
  setup: *library
  script: log_errors loop sh -c 'seq 100 >&2' 2>&1 | wc -l
  prints: "20"
- name: the password of a connection string is cut off
  setup: *library
  script: log_errors loop sh -c 'printf "%s\n" "host=a password=secret" "postgres://b:secret@c" >&2' 2>&1
  prints: "loop: host=a loop: postgres"

- name: the loops of an instance are silent while nothing fails, and log their errors
  setup: |
    for script in instance refresh slots; do install $script.sh $script.sh; done; install copy_log.pl copy_log.pl; cd ..; touch socket asked
    export READINESS_SOCKET=$PWD/socket POSTGRESQL_LOG=$PWD/log POSTGRES_PASSWORD_FILE=$ROOT/password BUCKET_KEYS=$ROOT/keys
    export SLOTS_DATABASE=app POOLER_ROLE=pooler OWN_SETTINGS=$PWD BACKUP_CERTIFICATE=$ROOT/keys
    mkdir -p "$BUCKET_KEYS/..data"; echo secret | (cd "$BUCKET_KEYS/..data"; tee AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY >"$ROOT/password")
    stub pg_isready 'echo >>asked'; stub sleep 'exec /bin/sleep 0.01'; stub psql 'echo >>refused; echo no such table >&2; exit 1'
    rounds() { test "$(wc -l <"$1")" -ge 4; }
  script: |
    sh "$ROOT/etc/instance.sh" /bin/sleep 60 >output 2>&1 & await rounds asked; wc -l <output
    echo ready >pg_data/postmaster.pid; await rounds refused; await test -s output; cat output
    rm "$ROOT/password"; await grep -q '^instance: .*/password' output; grep -c secret output
  prints: "0 slots.sh: no such table 0"
- name: a primary that cannot let its clients in says why, once it runs
  setup: |
    install pg_ctl pg_ctl.sh; export POOLER_ROLE=pooler; touch pg_hba.conf; echo pg1-user=pooler >../pgbackrest/pgbackrest.conf
    stub pg_ctl :; stub postgres 'echo 1'; stub sleep 'touch paused; exec /bin/sleep 0.01'; stub psql 'echo no such role >&2; exit 2'
  script: |
    sh "$ROOT/etc/pg_ctl" start 2>../log; await test -e paused; grep -c ^pg_ctl ../log
    echo ready >postmaster.pid; await grep ^pg_ctl ../log
  prints: "0 pg_ctl: no such role"
- name: a step that cannot be reported says why
  setup: install work.sh work.sh; stub sleep 'exec /bin/sleep 0.01'; stub date 'echo no clock >&2; exit 1'
  script: CALLER=$$ sh "$ROOT/etc/work.sh" checkpoint >../log & await test -s ../log; cat ../log
  prints: "work.sh: no clock"
