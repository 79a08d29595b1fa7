# shellcheck shell=bash
# Takes the backup of job $1, unless an earlier attempt has, verifies it, and prints all backups. If $2 is "true", a
# missing repository is created first. Further arguments are options of `pgbackrest backup`.
job=$1 creates=$2
shift 2
export PGBACKREST_PROCESS_MAX=4

# Prints the name of the job's backup. The annotations of a backup come before its label.
label() {
    backups | sed -n "s/.*\"job_id\":\"$job\"//p" | tr , '\n' | sed -n 's/^"label":"\(.*\)"$/\1/p' | sed -n 1p
}

copy() {
    # The archive of a busy primary can be minutes behind at the end.
    pgbackrest --log-level-console=detail --archive-timeout=600 --exclude=postgresql.log --exclude=log/ \
        --annotation=job_id="$job" "$@" backup >log
}

if [[ $creates == true ]]; then
    pgbackrest stanza-create
    for history in "$PGDATA"/pg_wal/*.history; do
        [[ ! -e $history ]] || pgbackrest archive-push "$history"
    done
fi
name=$(label)
if [[ -z $name ]]; then
    echo "$(du -sb --exclude=pg_wal "$PGDATA" 2>/dev/null | cut -f 1) $(date +%s)" >copying
    # A new primary shows its former timeline until its first checkpoint, which is error 58. The failed start forces one.
    errors=$(copy "$@" 2>&1) || {
        code=$?
        ((code == 58)) || { echo "$errors" >&2 && exit "$code"; }
        copy "$@"
    }
    name=$(sed -n 's/.*new backup label = //p' log)
fi
# `verify` exits with 0 whatever it finds. It may report the backups that this one builds on apart.
pgbackrest --set="$name" --output=text --verbose verify >verified
if ! grep -q "backup: $name, status: valid" verified || grep -q 'backup: .*status: invalid' verified; then
    echo "ERROR: backup $name cannot be read again: $(sed -n -e '/status: valid/d' -e 's/^ *backup: //p' verified)"
    # Restores would prefer it to an older good one. pgBackRest refuses to remove its only backup.
    if [[ $(backups | grep -o '"label":') == '"label":' ]]; then
        pgbackrest --set="$name" --annotation=job_id= --annotation=unreadable=true annotate
    else
        pgbackrest --set="$name" --repo1-retention-archive=9999999 expire
    fi
    exit 1
fi
backups
