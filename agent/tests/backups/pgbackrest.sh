#!/bin/sh
# Stands in for pgBackRest, with the repository in $ROOT/repo. It first runs the commands in $ROOT/fault. Each command that
# changes something adds a line to $ROOT/asked.
cd "$ROOT" || exit
# shellcheck source=/dev/null
. ./fault
for last; do
    case $last in
    --set=*) set=${last#*=} ;;
    --annotation=job_id=*) job=${last##*=} ;;
    esac
done

# Each line of $ROOT/backups has a label, a job, and the number of the last segment. $ROOT/state sets the other variables.
index() {
    code=0 message=ok newest='' start=0 size=8 comma=''
    # shellcheck source=/dev/null
    . ./state
    printf '[{"repo":[{"status":{"code":%s,"message":"%s"}}],"db":[{"system-id":7}],' "$code" "$message"
    printf '"archive":[%s],"backup":[' "${newest:+{\"max\":\"$newest\"\}}"
    while read -r label job stop; do
        case $label in *_*) prior=\"${label%_*}\" ;; *) prior=null ;; esac
        printf '%s{"label":"%s","prior":%s,"error":false,"annotation":{"job_id":"%s"},' "$comma" "$label" "$prior" "$job"
        printf '"info":{"size":%s},"archive":{"start":"00000001%08X00000001","stop":"00000001%016X"}}' "$size" "$start" "$stop"
        comma=,
    done <backups
    echo ']}]'
}

list() {
    [ ! -f "repo/$1" ] || exec echo '{".":{"type":"file"}}'
    printf '{".":{"type":"path"}'
    [ ! -d "repo/$1" ] || find "repo/$1" -mindepth 1 -maxdepth "$2" -type d -printf ',"%P":{"type":"path"}' \
        -o -printf ',"%P":{"type":"file","size":%s,"time":%Ts}'
    echo '}'
}

echo 'P00   WARN: configuration file contains invalid option'
case $* in
*repo-get*) cat "repo/$last" ;;
*' info') index ;;
*repo-ls) list . 1 ;;
*--recurse*repo-ls*) list "$last" 9 ;;
*repo-ls*) list "$last" 1 ;;
*archive-get*) cp "repo/${last##*/}" "$last" 2>/dev/null ;;
*' verify') cat verified 2>/dev/null || echo "  backup: $set, status: valid" ;;
*' restore')
    echo "restore${set:+ $set}" >>asked
    echo "P00   INFO: repo1: restore backup set ${set:-newest}, recovery will start" >"$PGBACKREST_LOG_PATH/multigres-restore.log"
    ;;
*' backup')
    echo backup >>asked
    echo "$*" >arguments
    echo "${NEXT:-9F} $job 2" >>backups
    echo "P00   INFO: new backup label = ${NEXT:-9F}"
    ;;
*stanza-delete) echo stanza-delete >>asked && : >backups ;;
stop | start) ;;
*) echo "${last##*/}${set:+ $set}" >>asked ;;
esac
