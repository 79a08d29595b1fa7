- name: only the checks of pgctld go without a login, and no wrapper of the image runs
  setup: &status . "$TESTS/instance/prelude.sh"
  script: |
    for name in pg_isready psql; do stub $name 'echo "[$PGPASSWORD $PGPASSFILE $*]"'; done
    mkdir "$ROOT/wrappers"; ln -s /bin/false "$ROOT/wrappers/psql"; export PATH="$ROOT/wrappers:$PATH" PGPASSWORD=word PGPASSFILE=file
    as_pgctld pg_isready -h /s -t 3; as_pgctld psql -h /s -d app -t -c 'SELECT version()'; as_pgctld psql -h /s -c 'CHECKPOINT;'
    for state in accepts rejects silent; do answer $state; as_pgctld pg_isready -h "$ROOT/data/pg_sockets" -p 5432 -U postgres -d app -t 30; echo $?; done
  prints: "[ /nonexistent -h /s -t 3] PostgreSQL 17 [word file -h /s -c CHECKPOINT;] 0 1 2"
- name: only a recent answer of a ready server is reused
  setup: *status
  script: |
    process postgres; answer rejects
    ask() {
      printf '%s\n' "$3" "$2" >postmaster.pid; awk -v age="$1" 'age != "" { printf "%.0f", ($1 - age) * 1000 }' /proc/uptime >"$ROOT/run/settings/accepted"
      as_pgctld pg_isready -h "$ROOT/data/pg_sockets" -p 5432 -U postgres -d app -t 30; echo $?
    }
    ask 0 'ready   ' $process; ask 3 ready $process; ask '' ready $process; ask 0 stopping $process; ask 0 ready $$
  prints: 0 1 1 1 1
- name: only a version of initdb that takes parameters gets one
  setup: *status
  script: |
    stub initdb 'case $1 in --help) echo "$HELP" ;; *) echo "$@" ;; esac'
    HELP=--show "$LINKS/initdb" old; HELP='-c, --set NAME=VALUE' "$LINKS/initdb" new
  prints: old new --set=huge_pages=off
