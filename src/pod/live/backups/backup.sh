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
    # The archive of a busy primary can be minutes behind at the end. A copy of its WAL in the backup would be made one
    # segment at a time, and could fill the volume of a restore. The first checkpoint is one query, which would get 30 minutes.
    pgbackrest --log-level-console=detail --archive-timeout=600 --exclude=postgresql.log --exclude=log/ \
        --db-timeout=21600 --protocol-timeout=21660 --no-archive-copy --annotation=job_id="$job" "$@" backup >log
}

# True if file $2 of backup $1 consists of the parts in the file parts/$3: their offsets, sizes and checksums.
has_parts() {
    local parts
    parts=$(sort -n "parts/$3") || return
    pgbackrest repo-get "backup/multigres/$1/$2" | {
        while read -r -u 3 _ bytes sum; do
            [[ $(head -c "$bytes" | sha1sum) == "$sum  -" ]] || return
        done 3<<<"$parts"
    }
}

# True if the files that the backup has stored itself have the checksums of its manifest.
has_new_files() {
    local path=backup/multigres/$name/backup.manifest suffix line file number=0 id pair
    local -A field
    mkdir parts || return
    pgbackrest repo-get "$path" >manifest && grep -q ^backrest-checksum= manifest &&
        line=$(pgbackrest repo-get "$path.copy" | sha1sum) && [[ $line == "$(sha1sum <manifest)" ]] &&
        suffix=$(sed -n '/="none"/d; s/^option-compress-type="\(.*\)"$/.\1/p' manifest) &&
        sed -n '/^\[target:file\]$/,/^$/{/"reference":/d; /"size":0,/d; s/["}]//g; /={/p}' manifest >new || return
    while read -r line; do
        field=() file=${line%=\{*} line=${line##*=\{} id=$((++number))
        for pair in ${line//[][,]/ }; do field[${pair%:*}]=${pair#*:}; done
        # A file is a part of a bundle, or stored in blocks, or just compressed.
        if [[ ${field[bni]-} ]]; then
            file=bundle/${field[bni]} id=bundle-${field[bni]}
        elif [[ ${field[bim]-} ]]; then
            file+=.pgbi
        else
            file+=$suffix
        fi
        [[ -e parts/$id ]] || printf '%s\0' "$file" "$id" || return
        echo "${field[bno]-0} ${field[repo-size]-${field[size]-}} ${field[rck]-${field[checksum]-}}" >>"parts/$id" || return
    done <new >stored
    [[ -s stored ]] &&
        xargs -0 -n 2 -P 4 bash -o pipefail -c "$(declare -f has_parts)"'; has_parts "$@" || exit 255' bash "$name" <stored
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
# `verify` also reads the files of earlier backups, so it is left to judge full backups and doubtful ones.
if [[ $name != *F ]] && has_new_files 2>/dev/null; then
    backups
    exit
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
