# shellcheck shell=bash
# Prints the contents of the repository, and the WAL of this primary, whose newest history file is $1. The first word of a
# line says what it describes. The primary's files come first, because they move to the archive.
#
# Backups and full directories of WAL do not change. So the file .listed remembers them, and each survey lists only some of
# them again, in turn. If $2 is "expiry" or "restore", so are all full backups, what builds on the last one, and the WAL since
# the newest backup.
export PGBACKREST_IO_TIMEOUT=15
# The next pod gets the key that the Secret has now, so that one must open the repository.
if [[ -e /var/run/secrets/encryption/key ]]; then
    IFS= read -r -d '' PGBACKREST_REPO1_CIPHER_PASS </var/run/secrets/encryption/key || true
    export PGBACKREST_REPO1_CIPHER_PASS
fi
history=$1 purpose=${2-}
BACKUPS_IN_TURN=16 DIRECTORIES_IN_TURN=32 SECONDS_FOR_OLD_WAL=60
[[ $purpose != expiry ]] || SECONDS_FOR_OLD_WAL=0

# Reads runs of files, and joins those that are consecutive. A run is one name, or its first and its last one.
joined() {
    sort -u | {
        first='' last='' next=''
        while read -r name end; do
            if [[ $name != "$next" ]]; then
                [[ -z $first ]] || echo "$1 $first $last"
                first=$name
            fi
            last=${end:-$name} next=''
            [[ $name != *.history ]] || continue
            number=$((0x${last:8:8} * 256 + 0x${last:16} + 1))
            printf -v next %s%08X%08X "${name::8}" $((number / 256)) $((number % 256))
        done
        [[ -z $first ]] || echo "$1 $first $last"
    }
}

# Reads names of files, and prints the runs of segments and history files. An interrupted upload leaves a file with a
# further suffix, which does not count.
runs() {
    sed -nE 's/^(.*\/)?([0-9A-F]{24}|[0-9A-F]{8}\.history)(-[0-9a-f]{40}(\.[a-z0-9]+)?)?$/\2/p' | joined "$1"
}

with_status() { find "$PGDATA/pg_wal/archive_status" -name "*.$1" | sed "s/\.$1\$//"; }

# Prints a line for each entry of a directory. After a failed write, pgBackRest ends the list early, and still exits with 0.
entries() {
    local json
    json=$(pgbackrest --output=json repo-ls "$@") && [[ $json == *'}}' ]] && echo "$json" | tr '}' '\n'
}

names() { sed -nE "s/^.\"($1)\":.*/\\1/p"; }

sum() {
    local total=0 size
    while read -r size; do total=$((total + size)); done
    echo "$total"
}

bytes() { sed -n '/^."backup\.manifest/d; s/.*"size":\([0-9]*\).*/\1/p' | sum; }

# Prints whether backup $1 has its manifest, and the bytes of its other files. pgBackRest prints "." for a file, and nothing
# if there is none. A warning about an unknown option comes first, whatever the log level is.
backup() {
    found=$(pgbackrest repo-ls "backup/multigres/$1/backup.manifest" | sed '/ WARN: /d') || return
    size=$(entries --recurse "backup/multigres/$1" | bytes) || return
    echo "manifest $1 ${found:-missing}" && echo "stored $1 $size" || return
    [[ $found != . ]] || echo "$1 $size ." >>.listed
}

# Prints the runs and the bytes of the directory of WAL with the key $1.
directory() {
    path=${1%%:*}
    files=$(entries "archive/multigres/$path") && size=$(bytes <<<"$files") || return
    found=$(names '[^"]*' <<<"$files" | runs wal) && echo "$found" && echo "bytes $size" || return
    [[ $found != "wal ${path#*/}00000000 ${path#*/}000000FF" ]] || echo "$1 $size ." >>.listed
}

# Calls function $1 for each further argument. The code 255 ends xargs at once.
each() {
    printf '%s\n' "${@:2}" | xargs -r -n 1 -P 4 bash -o pipefail -c "$(declare -f); $1 \"\$1\" || exit 255" bash
}

# Fills `known` with the sizes that need no listing, and `due` with those whose turn it is. Forgets all but the first.
recall() {
    local key size end backups=0 directories=0
    known=() due=()
    {
        echo "$identity"
        if read -r key && [[ $key == "$identity" ]]; then
            while read -r key size end; do
                [[ $end == . && ${lasting[$key]-} ]] || continue
                if [[ $key == */* ]]; then
                    ((directories++ < DIRECTORIES_IN_TURN)) || [[ $purpose && ! ${key#*/} < $start ]]
                else
                    ((backups++ < BACKUPS_IN_TURN)) || [[ $key == "$newest" || $key == "$base" ]] ||
                        [[ $purpose && ($key == *F || $key == "$base"*) ]]
                fi && due[$key]=$size && continue
                known[$key]=$size
                echo "$key $size ."
            done
        fi
    } <>.listed >recalled
    mv recalled .listed
}

# Describes the backups and the directories. WAL before the newest backup may be left to later surveys, the oldest last.
describe() {
    local key name at=0 end unknown=() needed=() old=()
    recall
    for key in $labels; do
        [[ ${known[$key]-} ]] || { unknown+=("$key") && continue; }
        printf 'manifest %s .\nstored %s %s\n' "$key" "$key" "${known[$key]}"
    done
    for key in "${keys[@]}"; do
        name=${key#*/} at=$((at + 1))
        if [[ ${known[$key]-} ]]; then
            printf 'wal %s00000000 %s000000FF\nbytes %s\n' "${name::16}" "${name::16}" "${known[$key]}"
        elif [[ $at -le $DIRECTORIES_IN_TURN || ${due[$key]-} || ! $name < $start ]]; then
            needed+=("$key")
        else
            old+=("$key")
        fi
    done
    each backup "${unknown[@]}"
    each directory "${needed[@]}"
    for ((at = 0, end = SECONDS + SECONDS_FOR_OLD_WAL; at < ${#old[@]} && SECONDS < end; at += 64)); do
        each directory "${old[@]:at:64}"
    done
    ((at >= ${#old[@]})) || echo 'coverage partial'
    [[ ${#known[@]} != 0 && $purpose != restore ]] || echo 'coverage restore'
}

place=$(sed -nE 's/^repo1-(path|s3-bucket|s3-region|s3-endpoint)=/\1 /p' "$PGBACKREST_CONFIG")${BACKUP_VOLUME:+$'\n'volume $BACKUP_VOLUME}
system=$(pg_controldata | sed -n 's/^Database system identifier: */system /p')
printf '%s\n' "$place" "$system"
[[ $history == 00000001.history ]] || sed -n 's/^[0-9]/ancestor &/p' "$PGDATA/pg_wal/$history"
with_status ready | runs queued
with_status 'done' | runs kept
info=$(backups)
echo "$info"
# That list comes from backup.info alone.
labels=$(tr , '\n' <<<"$info" | sed -n 's/^"label":"\([0-9FDI_-]*\)"$/\1/p')
newest=$(sed -n '$p' <<<"$labels")
base=${newest%_*}
# The directory in which the WAL of the newest backup starts. Without a backup, it sorts after all others.
start=$(tr , '\n' <<<"$info" | sed -nE 's/.*"archive":\{"start":"([0-9A-F]{16}).*/\1/p' | sed -n '$p')
start=${start:-none}

# This has the time of archive.info, at which the repository was created.
root=$(entries archive/multigres | sed -n '/^."/p')
identity="$place $system $history $root"
identity=${identity//[[:space:]]/}
declare -A lasting known due
keys=()
found=$(entries backup/multigres | names '[0-9FDI_-]+')
for key in $found; do lasting[$key]=true; done
versions=$(names '[0-9]+-[0-9]+' <<<"$root")
for version in $versions; do
    found=$(entries "archive/multigres/$version")
    names '[^"]*history' <<<"$found" | runs archived
    found=$(names '[0-9A-F]{16}' <<<"$found" | sort -r)
    # An expiry empties a part of the oldest directory, or of one beside those that it removes. So a key has the neighbors.
    later='' name=''
    for earlier in $found ''; do
        key=$version/$name:$earlier:$later
        [[ -z $name ]] || { keys+=("$key") && lasting[$key]=$earlier; }
        later=$name name=$earlier
    done
done

describe >described
# What has changed one entry may have changed all.
if ((${#known[@]})); then
    same=$(for key in "${!due[@]}"; do echo "$key ${due[$key]} ."; done | grep -cxFf - .listed) || true
    if [[ $same != "${#due[@]}" ]]; then
        rm .listed
        describe >described
    fi
fi
sed -nE '/^(manifest|stored|coverage) /p' described
sed -n 's/^wal //p' described | joined archived
if grep -qx repo1-type=posix "$PGBACKREST_CONFIG"; then
    read -r block _ _ available <<<"$(space 15)"
    [[ -z $available ]] || echo "space $((block * available)) $(sed -n 's/^bytes //p' described | sum)"
fi
