# shellcheck shell=bash
# Prints the contents of the repository, and the WAL of this primary, whose newest history file is $1. The first word of a
# line says what it describes. The primary's files come first, because they move to the archive.
export PGBACKREST_IO_TIMEOUT=15

# Reads names of files, and prints the first and the last one of each run of consecutive segments or history file. An
# interrupted upload leaves a file with a further suffix, which does not count.
runs() {
    sed -nE 's/^(.*\/)?([0-9A-F]{24}|[0-9A-F]{8}\.history)(-[0-9a-f]{40}(\.[a-z0-9]+)?)?$/\2/p' | sort -u | {
        first='' last='' next=''
        while read -r name; do
            if [[ $name != "$next" ]]; then
                [[ -z $first ]] || echo "$1 $first $last"
                first=$name
            fi
            last=$name next=''
            [[ $name != *.history ]] || continue
            number=$((0x${name:8:8} * 256 + 0x${name:16} + 1))
            printf -v next %s%08X%08X "${name::8}" $((number / 256)) $((number % 256))
        done
        [[ -z $first ]] || echo "$1 $first $last"
    }
}

with_status() { find "$PGDATA/pg_wal/archive_status" -name "*.$1" | sed "s/\.$1\$//"; }

# Prints whether backup $1 has its manifest, and the bytes of its other files. pgBackRest prints "." for a file, and nothing
# if there is none. A warning about an unknown option comes first, whatever the log level is.
contents() {
    found=$(pgbackrest repo-ls "backup/multigres/$1/backup.manifest" | sed '/ WARN: /d') || return
    echo "manifest $1 ${found:-missing}"
    # After a failed write, pgBackRest ends the list early, and still exits with 0.
    files=$(pgbackrest --recurse --output=json repo-ls "backup/multigres/$1") && [[ $files == *'}}' ]] || return
    echo "$files" | tr '}' '\n' | sed -n '/^."backup\.manifest/d; s/.*"size":\([0-9]*\).*/\1/p' | {
        total=0
        while read -r size; do total=$((total + size)); done
        echo "stored $1 $total"
    }
}

sed -nE 's/^repo1-(path|s3-bucket|s3-region|s3-endpoint)=/\1 /p' "$PGBACKREST_CONFIG"
pg_controldata | sed -n 's/^Database system identifier: */system /p'
[[ $1 == 00000001.history ]] || sed -n 's/^[0-9]/ancestor &/p' "$PGDATA/pg_wal/$1"
with_status ready | runs queued
with_status 'done' | runs kept
info=$(backups)
echo "$info"
# That list comes from backup.info alone. The code 255 ends xargs at once.
# shellcheck disable=SC2016
tr , '\n' <<<"$info" | sed -n 's/^"label":"\([0-9FDI_-]*\)"$/\1/p' |
    xargs -r -n 1 -P 4 bash -o pipefail -c "$(declare -f contents)"'; contents "$1" || exit 255' bash
pgbackrest --recurse repo-ls archive/multigres | runs archived
if grep -qx repo1-type=posix "$PGBACKREST_CONFIG"; then
    echo "space $(df -B1 --output=avail /backups | tail -n 1) $(du -sB1 /backups/archive 2>/dev/null | cut -f 1)"
fi
