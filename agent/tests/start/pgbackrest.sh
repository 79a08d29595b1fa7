#!/bin/sh
# Stands in for pgBackRest, with the repository in $REPOSITORY. `$ROOT/backups` has a word NAME:HAS_ERRORS for each backup.
# $HOOK runs before each command, and $DURING in the middle of a restore.
command='' first='' second='' depth=1 path=''
for word; do
    case $word in
    --recurse) depth=99 ;;
    --repo1-path=*) path=${word#*=/p/} ;;
    -*) ;;
    *) if [ -z "$command" ]; then command=$word; elif [ -z "$first" ]; then first=$word; else second=$word; fi ;;
    esac
done
echo "$command $first" >>"$ROOT/calls"
# The real one may warn on both outputs.
echo "P00   WARN: configuration file contains invalid option 'repo1-symlink'"
echo "ERROR: ld.so: object 'agent.so' from LD_PRELOAD cannot be preloaded: ignored." >&2

deny() {
    printf '%s\n' 'P00  ERROR: [039]: HTTP request failed with 403 (Forbidden):' '  <Error><Code>AccessDenied</Code></Error>' >&2
    exit 39
}

# Prints the path of a file in the archive, without its checksum.
place() {
    case $1 in *.history) ;; *) set -- "$(echo "$1" | cut -c -16)/$1" ;; esac
    echo "$REPOSITORY/archive/multigres/17-1/$1"
}

case $command in repo-*) ;; *) [ "$PGBACKREST_STANZA" = multigres ] || exit 37 ;; esac
eval "${HOOK-}"
case $command in
repo-ls)
    cd "$REPOSITORY" || exit
    if [ -f "$first" ]; then exec stat -c '{".":{"type":"file","time":%Y}}' "$first"; fi
    printf '{".":{"type":"path"}'
    [ ! -d "./$first" ] || find "./$first" -mindepth 1 -maxdepth "$depth" \
        -type d -printf ',"%P":{"type":"path"}' -o -printf ',"%P":{"type":"file","size":%s,"time":%Ts}'
    echo '}'
    ;;
repo-put) cat >"$REPOSITORY/$first" ;;
# As in a bucket with versions, the directories stay listed.
repo-rm) [ ! -e "$REPOSITORY/$first" ] || find "$REPOSITORY/$first" -type f -delete ;;
stanza-create)
    mkdir -p "$REPOSITORY/$path/archive/multigres"
    touch "$REPOSITORY/$path/archive/multigres/archive.info" "$REPOSITORY/$path/archive/multigres/archive.info.copy"
    ;;
archive-push)
    to=$(place "${first##*/}")
    case $to in *.history) ;; *) to=$to-$(sha1sum <"$first" | cut -c -40).zst ;; esac
    mkdir -p "${to%/*}" && cp "$first" "$to"
    ;;
archive-get)
    for file in "$(place "$first")" "$(place "$first")"-*; do [ ! -f "$file" ] || exec cp "$file" "$second"; done
    exit 1
    ;;
info)
    [ -s "$ROOT/backups" ] || exec echo '[{"repo":[{"status":{"code":1,"message":"missing stanza path"}}]}]'
    backups=$(sed -E 's/(\w+):(\w+)/{"label":"\1","error":\2,"info":{"size":800}}/g; s/ /,/g' "$ROOT/backups")
    echo "[{\"repo\":[{\"status\":{\"code\":0,\"message\":\"ok\"}}],\"backup\":[$backups]}]"
    ;;
restore)
    echo "$*" >"$ROOT/restored"
    log=$PGBACKREST_LOG_PATH/multigres-restore.log data=$PGBACKREST_PG1_PATH
    printf 'restore backup set B, x\nrestore file y (8KB, 25.00%%)\n' >>"$log"
    eval "${DURING-}"
    mkdir -p "$data/global"
    printf '%s\n' "archive_mode = 'off'" "restore_command = 'x'" "archive_timeout = '5min'" >"$data/postgresql.auto.conf"
    echo 'START TIMELINE: 1' >"$data/backup_label"
    touch "$data/global/pg_control"
    ;;
*) exit 48 ;;
esac
