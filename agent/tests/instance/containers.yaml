- name: the agent installs itself with its links, also after an interruption
  setup: &image |
    . "$TESTS/instance/prelude.sh"; cd "$ROOT"
    # Runs an init container whose image has only the stubs.
    alone() { PATH=$ROOT/stubs "$BUILT" "$@" >&2; echo $?; sed "s|$ROOT||g" dev/termination-log; : >dev/termination-log; }
    has_user() { echo "own:x:$(id -u):1::/:/bin/sh" >etc/passwd; }
    touch dev/termination-log etc/passwd
  script: rm -r agent/*; ends install; ends install; agent/multigres-agent-[0-9]* version | wc -l; find agent -type l -xtype f -path '*/*/*' | sort
  prints: >-
    0 0 1 agent/pooler/pgbackrest agent/postgres/initdb agent/postgres/pg_ctl agent/postgres/pg_isready agent/postgres/pg_rewind
    agent/postgres/psql
- name: installed programs run with their own loader, and come first on the path
  setup: *image
  script: |
    stub pgctld 'echo "$PATH" | cut -d : -f 1-3 | sed "s|$ROOT||g"; echo $LANG'; mkdir programs; cp /bin/cat programs/pgbackrest
    PATH=$ROOT/stubs:$ROOT/programs:$PATH; ends install-pgctld; ends install-pgctld
    multigres/bin/pgbackrest /proc/self/cmdline | tr '\0' ' ' | sed "s|$ROOT||g"; LANG= multigres-agent instance multigres/bin/pgctld 2>/dev/null
  prints: >-
    0 0 /multigres/lib/ld.so --argv0 /multigres/bin/pgbackrest --library-path /multigres/lib /multigres/lib/pgbackrest /proc/self/cmdline
    /agent/postgres:/multigres/bin:/stubs en_US.UTF-8
- name: an image without pgctld or pgBackRest is reported
  setup: *image
  script: alone install-pgctld; stub pgctld :; alone install-pgctld
  prints: 75 it lacks pgctld 75 it lacks pgBackRest
- name: an image that is assumed to have the programs says which it lacks
  setup: *image
  script: |
    rm stubs/pgbackrest; check() { alone check-programs "$ROOT/stubs/pgctld" | cut -d , -f 1; }
    check; stub pgctld :; check; stub pgbackrest :; check
  prints: 75 it lacks /stubs/pgctld 75 it lacks pgbackrest 0
- name: what an image lacks is named
  setup: *image
  script: |
    for name in initdb pg_isready; do stub $name :; done; has_user
    for name in utf8 UTF-8; do stub locale "echo C; echo en_US.$name"; alone check-image; done
    stub pgbackrest 'echo why; exit 1'; alone check-image
    rm stubs/psql etc/passwd; stub locale 'echo de_DE.utf8'; alone check-image | sed "s/id $(id -u),/id ID,/"
  prints: "0 0 75 pgBackRest does not run in it: why 75 it lacks psql, a user with id ID, locale en_US.UTF-8"
- name: a user without a name gets one
  setup: *image
  script: |
    mkdir users; echo other:x:4242:1 >etc/passwd; ends name-user; cut -d : -f 1 users/passwd
    has_user; stub localedef 'echo "$2" >"$3"'; ends name-user en_US; cut -d : -f 1 users/passwd users/locale
  prints: 0 other multigres 0 own --inputfile=en_US
- name: the options of initdb are tried only without data, and leave nothing
  setup: *image
  script: |
    stub initdb 'for last; do :; done; [ $1 != --help ] || exit 0; mkdir "$last"; [ $1 = --good ] || { printf "bad\nhint\n" >&2; exit 1; }'
    ends check-initdb --bad; rm "$PGDATA/PG_VERSION"; ends check-initdb --good; ends check-initdb --bad; ls data | grep initdb
  prints: "0 0 1 it does not support the field initdb: bad"

- name: a pooler uses its role unless the data may lack it
  script: |
    role() { echo "[$(multigres-agent pooler printenv CONNPOOL_ADMIN_USER)]"; }
    role; touch multigres/MULTIGRES_INITIALIZED; role; touch has_pooler_role; role
  prints: "[multigres_pooler] [] [multigres_pooler]"
- name: it gets the signal, and gives the exit code
  script: |
    multigres-agent pooler sh -c 'trap "exit 4" TERM; touch runs; while sleep 0.1; do :; done' &
    await test -e runs; kill $!; wait $!; echo $?
  prints: "4"
- name: only a readable repository that was never used is removed
  setup: &first-backup |
    stub pgbackrest 'case $* in stanza-create) exit "$CODE" ;; *repo-ls*) eval "$LIST" ;; *) echo "$*" >>"$ROOT/calls" ;; esac'
    run() { : >"$ROOT/calls"; CODE=$2 LIST=$3 multigres-agent pooler pgbackrest --stanza=a --config=b $1; echo "$? [$(cat "$ROOT/calls")]"; }
    having() { run stanza-create 1 "echo '{\"multigres/$1\": {\"type\": \"${2:-file}\"}}'"; }
  script: |
    run info 1; run stanza-create 0; having 1F/backup.manifest.copy; having 1F/backup.manifest; having 17-1/0000000A00000001 path
    run stanza-create 1 'echo {}; [ $4 = archive ]'; run stanza-create 1 'echo {}; [ $4 = backup ]'; run stanza-create 1 'echo {'
  prints: >-
    0 [--stanza=a --config=b info] 0 [] 1 [--recurse repo-rm archive/multigres --recurse repo-rm backup/multigres]
    1 [] 1 [] 1 [] 1 [] 1 []
- name: that of another host is started again after its removal
  setup: *first-backup
  script: export PGBACKREST_REPO1_HOST=a; having archive.info; having 1F/backup.manifest
  prints: 1 [start stop --force stanza-delete start] 1 [start]

- name: the server of backups tells the use of its volume, reloads its certificate, and takes its container with it
  setup: *image
  script: |
    mkdir -p backups run/repository/space; touch run/repository/space/old; version var/run/secrets/pgbackrest 1
    stub pgbackrest 'trap "echo $1 reloads; exit 0" HUP; while sleep 0.1; do :; done'
    PGBACKREST_TLS_SERVER_PORT=8432 multigres-agent repository &
    await test ! -e run/repository/space/old; ls run/repository/space | grep -c "^$(stat -f -c '%S %b' .) [0-9]* [0-9]*$"
    version var/run/secrets/pgbackrest 2; wait $!; echo $?
  prints: 1 server reloads 1

# The ports are 5432 and 5433. The state 01 is a connection, and 0A a listener.
- name: a gateway waits only for the sessions on its ports, and not forever
  setup: &hooks |
    mkdir -p "$ROOT/proc/net"
    socket() { echo "   0: 0100007F:$1 0100007F:$2 $3 00000000:00000000" >"$ROOT/proc/net/next"; mv "$ROOT/proc/net/next" "$ROOT/proc/net/${4:-tcp}"; }
    waits() { rm -f ended; { multigres-agent "$@" && touch ended; } & sleep 1; test -e ended || echo waits; }
  script: |
    socket 1538 0000 0A; multigres-agent drain 0 600 1 5432; socket 1539 1538 01; multigres-agent drain 0 600 1 5432
    socket 1538 1539 01 tcp6; multigres-agent drain 0 1 1 5432; waits drain 0 600 1 5432; socket 1538 0000 0A tcp6; wait; ls ended
  prints: waits ended
- name: a primary waits until it follows its successor, unless it has no standby
  setup: *hooks
  script: |
    multigres-agent await-handover 600; socket 1538 1539 01; multigres-agent await-handover 1
    echo "primary_conninfo = ''" >postgresql.auto.conf; waits await-handover 600; touch standby.signal; sleep 1; test -e ended || echo waits
    echo "primary_conninfo = 'host=b'" >postgresql.auto.conf; wait; ls ended
  prints: waits waits ended
- name: a standby waits only if it has just lost its primary
  setup: *hooks
  script: |
    touch -d 2020-01-01 standby.signal; multigres-agent await-handover 600
    touch standby.signal; waits await-handover 600; echo "primary_conninfo = 'host=b'" >postgresql.auto.conf; wait; ls ended
  prints: waits ended
