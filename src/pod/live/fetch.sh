# shellcheck shell=sh
# Prints a line for each backup, the newest last: its name, the size of its database, and `true` if it has errors.
backups() {
    pgbackrest --output=json --log-level-console=off info |
        grep -o '"error":[a-z]*,"info":{[^}]*}[^}]*},"label":"[^"]*"' |
        sed 's/^"error":\([a-z]*\),.*"size":\([0-9]*\).*"label":"\(.*\)"$/\3 \2 \1/'
}

# Copies a backup or its missing part to $PGDATA, and prints the progress. The arguments are options of pgBackRest.
fetch() (
    log=$PGBACKREST_LOG_PATH/multigres-restore.log began=$(date +%s) size='' code=0
    : >"$log"
    # pgBackRest resumes only in a directory that it recognizes.
    [ -f "$PGDATA/PG_VERSION" ] || [ -f "$PGDATA/backup.manifest" ] || rm -rf "$PGDATA"
    # The children of this loop outlive it, so they must not keep the output open.
    (
        exec 2>/dev/null
        while sleep 5 >/dev/null; do
            if [ -z "$size" ]; then
                name=$(sed -n 's/.*restore backup set \([^,]*\).*/\1/p' "$log")
                size=$(backups | sed -n "s/^$name \([0-9]*\) .*/\1/p")
            fi
            [ -z "$size" ] || progress "$log" "$size" "$began"
        done
    ) &
    pgbackrest --delta --log-level-file=detail "$@" restore || code=$?
    kill -KILL "$!" 2>/dev/null || true
    exit "$code"
)
