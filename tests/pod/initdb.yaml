- name: only a version that takes parameters gets one
  setup: install initdb initdb.sh; stub initdb 'case $1 in --help) echo "$HELP" ;; *) echo "$@" ;; esac'
  script: PATH=$ROOT/etc:$PATH; HELP=--show initdb old; HELP='-c, --set NAME=VALUE' initdb new
  prints: old new --set=huge_pages=off
