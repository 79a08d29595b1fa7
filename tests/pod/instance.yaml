- name: the socket of pgctld shows if PostgreSQL accepts connections
  setup: &instance |
    install instance instance.sh; install copy_log.pl copy_log.pl; cd ..; touch "$ROOT/etc/refresh.sh" socket
    export READINESS_SOCKET=socket POSTGRESQL_LOG=log
    # Each question takes five seconds of the script's clock.
    stub pg_isready 'echo >>asked; echo $(($(wc -l <asked) * 5)).0 >"$ROOT/uptime"; exit "$(cat answer)"'
    stub sleep 'exec /bin/sleep 0.01'
    answer() { echo "$1" >next; mv next answer; }
    rounds() { test "$(wc -l <asked)" -ge "$1"; }
    postmaster() { ln -s /bin/sleep "$1"; "./$1" 60 & echo $! >pg_data/postmaster.pid; }
    start() { sh "$ROOT/etc/instance" "$@" >output 2>&1 & }
    answer 1; touch asked
  script: |
    start /bin/sleep 60
    await ls socket.hidden; answer 0; await ls socket; answer 2; await ls socket.hidden
  prints: socket.hidden socket socket.hidden
- name: a postmaster that is silent for 20 s ends the container
  setup: *instance
  script: postmaster postgres; answer 2; start /bin/sleep 60; wait $!; wc -l <asked; grep -c 'not answered' output
  prints: 5 1
- name: a recovery does not
  setup: *instance
  script: postmaster postgres; start /bin/sleep 60; await rounds 8; echo runs
  prints: runs
- name: nor does another process with the number of a former postmaster
  setup: *instance
  script: postmaster other; answer 2; start /bin/sleep 60; await rounds 8; echo runs
  prints: runs
- name: the last start is repeated once no server has run for a while, and only for a member that nobody rewinds
  setup: *instance
  script: |
    install pg_ctl pg_ctl.sh; stub postgres :; stub pg_ctl 'echo "$1:$3" >>"$ROOT/starts"'; stub date 'echo $(($(/bin/date +%s) + 60))'
    starts() { next=$(($(wc -l <asked) + 6)); await rounds "$next"; wc -l <"$ROOT/starts"; }
    answer 2; start sh -c 'pg_ctl start -o "a b"; exec /bin/sleep 60'; await test -s "$ROOT/starts"; starts
    ln -s /bin/sleep postgres
    (cd pg_data; exec ../postgres 60) & server=$!; await test "/proc/$server/cwd" -ef pg_data; touch consensus_term.json; starts
    exec 7<last-start; flock -s 7; kill $server; starts
    flock -u 7; repeated() { test "$(wc -l <"$ROOT/starts")" -ge 2; }; await repeated; uniq "$ROOT/starts"
  prints: 1 1 1 start:a b
- name: the start of an earlier container is repeated if the pooler tries none
  setup: *instance
  script: |
    install pg_ctl pg_ctl.sh; stub postgres :; stub pg_ctl 'echo "$1" >>"$ROOT/starts"'; stub date 'echo $(($(/bin/date +%s) + 60))'
    mkdir -p pg_data/multigres; echo id >pg_data/multigres/single; printf 'start\0' >last-start; answer 2
    start /bin/sleep 60; await test -s "$ROOT/starts"; uniq "$ROOT/starts"
  prints: start
- name: a start that the pooler has just tried is not repeated
  setup: *instance
  script: |
    install pg_ctl pg_ctl.sh; stub postgres :; stub pg_ctl 'echo >>"$ROOT/starts"'; stub date 'stat -c %Y "$ROOT/data/last-start"'
    touch consensus_term.json; answer 2
    start sh -c 'pg_ctl start; exec /bin/sleep 60'; await test -s "$ROOT/starts"
    next=$(($(wc -l <asked) + 6)); await rounds "$next"; wc -l <"$ROOT/starts"
  prints: "1"
- name: pgctld finds the wrappers first, gets the signal, and gives the exit code
  setup: *instance
  script: |
    stub sleep '[ "$1" = 5 ] || set -- 0.01; exec /bin/sleep "$1"'
    start sh -c 'trap "exit 4" TERM; echo "${PATH%%:*}" >path; while :; do sleep 1; done'
    await test -s path; await rounds 1; kill $!; wait $!; echo $?; basename "$(cat path)"
  prints: 4 etc
- name: a pgctld that hangs does not use up the grace period
  setup: *instance
  script: start sh -c 'trap "" TERM; touch runs; exec /bin/sleep 600'; await test -e runs; await rounds 1; kill $!; wait $!; echo $?
  prints: "137"
- name: new lines of the log are copied, and a full one is emptied
  setup: *instance
  script: |
    yes old | head -c 16777216 >log; start /bin/sleep 60; await test ! -s log
    echo new >log-pipe; await test -s log; cat output log; wc -c <log.1
  prints: postgresql:new new 16777216

- name: only a password that PostgreSQL accepts is written
  setup: &refresh |
    export POSTGRES_PASSWORD_FILE=$ROOT/password; cd ../pgbackrest
    refresh() (. "$LIVE/lib.sh"; . "$LIVE/refresh.sh")
    version() { mkdir -p "$ROOT/secret/$1"; ln -sfn "$1" "$ROOT/secret/..data"; }
  script: |
    stub psql 'echo >>logins; grep -q :good$ "$PGPASSFILE" || ! echo password authentication failed'
    echo '*:*:*:own:old' >pgbackrest.pgpass
    for password in 1:early 2:old '3:good\r\n'; do
      stub date "echo ${password%:*}0"; printf "${password#*:}" >"$ROOT/password"; refresh; refresh
      cut -d : -f 4- *.pgpass; ls | cut -s -d . -f 3
    done
    wc -l <logins; stat -c %a *.pgpass
  prints: own:old refused own:old refused wrong *:good 3 600
- name: only complete keys are written, as they are
  setup: *refresh
  script: |
    BUCKET_KEYS=$ROOT/secret; version 1; printf 'repo1-s3-%s\n' key=a key-secret=b token=c key-type=d >pgbackrest.conf
    printf %s '&/\n$(x)' >"$BUCKET_KEYS/1/AWS_ACCESS_KEY_ID"; refresh | wc -l
    echo e >"$BUCKET_KEYS/1/AWS_SECRET_ACCESS_KEY"; refresh | wc -l; refresh | wc -l; cut -c 10- pgbackrest.conf
  prints: 0 1 0 key=&/\n$(x) key-secret=e key-type=d
- name: each version of a certificate is loaded once, by a server that runs
  setup: *refresh
  script: |
    SERVER_CERTIFICATE=$ROOT/secret; stub pg_ctl 'echo "$1"'; version 1; refresh; echo start
    ln -s /bin/sleep postgres; ./postgres 60 & echo $! >"$PGDATA/postmaster.pid"; await grep -q postgres /proc/$!/comm
    refresh; refresh; echo renewal; version 2; refresh
  prints: start reload renewal reload
- name: the server of pgBackRest gets a signal for a renewed certificate
  setup: *refresh
  script: |
    BACKUP_CERTIFICATE=$ROOT/secret; version 1; echo 'touch runs; sleep 60; :' >pgbackrest
    sh pgbackrest server & server=$!; await test -e runs
    kill() { [ "$2" != "$server" ] || echo "$1"; }; refresh; refresh; unset -f kill
  prints: -HUP
