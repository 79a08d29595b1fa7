- name: only a password that PostgreSQL accepts is written, and a refused login is not repeated at once
  setup: &secrets |
    . "$TESTS/instance/prelude.sh"; cd ../pgbackrest; PASSWORD=$ROOT/var/run/secrets/multigres/password
    answer rejects '[ -n "${PGPASSWORD+set}" ] || exit 3; echo >>logins
      [ "$PGPASSWORD" = good ] || { echo "28P01: wrong" >&2; exit 1; }'
  script: |
    echo '*:*:*:own:old' >pgbackrest.pgpass; touch pgbackrest.pgpass.new; chmod 660 pgbackrest.pgpass.new
    for password in early old 'good\r\n'; do
      printf "$password" >"$PASSWORD"; watch 5; cut -d : -f 4- *.pgpass; ls | grep -o wrong
    done
    wc -l <"$ROOT/logins"; stat -c %a *.pgpass
  prints: own:old own:old wrong *:good 3 600
- name: only a primary takes the password of the Secret, on request, and no statement has it
  setup: *secrets
  script: |
    answer rejects '[ -e asked ] && rm asked || { touch asked; echo "28P01: wrong" >&2; exit 1; }'
    stub on_query 'echo "$1" >>statements'; echo '*:*:*:own:old' >pgbackrest.pgpass; echo secret >"$PASSWORD"; echo ready >"$PGDATA/postmaster.pid"
    try() { rm -f "$ROOT/asked"; watch | wc -l; }
    try; mkdir "$ROOT/var/run/secrets/password-reset"; touch "$ROOT/var/run/secrets/password-reset/key" "$PGDATA/standby.signal"
    try; rm "$PGDATA/standby.signal"; try; grep -o 'role \w* password .SCRAM\|secret' "$ROOT/statements"
  prints: 0 0 1 role postgres password 'SCRAM role multigres_pooler password 'SCRAM
- name: only complete keys are written, as they are
  setup: *secrets
  script: |
    version var/run/secrets/bucket 1; keys=$ROOT/var/run/secrets/bucket/1; printf 'repo1-s3-%s\n' key=a key-secret=b token=c key-type=d >pgbackrest.conf
    printf %s '&/\n$(x)' >"$keys/AWS_ACCESS_KEY_ID"; watch | wc -l
    echo e >"$keys/AWS_SECRET_ACCESS_KEY"; watch | wc -l; watch | wc -l; cut -c 10- pgbackrest.conf
  prints: 0 1 0 key=&/\n$(x) key-secret=e key-type=d
- name: each version of a certificate is loaded once, by a server that runs
  setup: *secrets
  script: |
    version etc/multigres/tls 1; watch; wc -l <"$ROOT/starts"
    postmaster; watch; watch; cat "$ROOT/starts"; version etc/multigres/tls 2; watch; wc -l <"$ROOT/starts"
  prints: 0 reload 2
# The agent would signal each such server that it sees, so it gets a namespace without any other.
- name: the server of pgBackRest gets a signal for a renewed certificate, but none of its sessions
  setup: *secrets
  script: |
    version var/run/secrets/pgbackrest 1; touch "$ROOT/signals"
    echo 'trap "echo $NAME >>$ROOT/signals" HUP; touch $NAME; while :; do sleep 0.1 & wait $!; done' >pgbackrest
    unshare --user --map-root-user --pid --fork --mount-proc sh -c '
      NAME=server sh pgbackrest server & NAME=session setsid sh pgbackrest server &
      until [ -e server ] && [ -e session ]; do sleep 0.01; done; multigres-agent watch' &
    await has_lines 1 signals; rounds 5; cat "$ROOT/signals"
  prints: server
