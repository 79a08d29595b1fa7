# shellcheck shell=sh disable=SC2034 # The scripts that include this file use the variables.
# Reads and writes the marks of a prefix in a bucket, for the cluster $OWNER, which may take it over from $FORMER_OWNER.
#
# A mark is a directory owner/NAMESPACE_CLUSTER_KUBERNETES with entries. Buckets are not asked to compare and swap: each
# contender writes its own entry, looks again, and withdraws if it sees another owner. So at most one of them stays.
#
# In a takeover from OLD, the mark of the new owner gets these entries, each with a random suffix:
#   from-OLD-pending  It has proven a restore, and asks for the prefix. OLD may still take it back.
#   closing-OLD       OLD refuses clients.
#   closed-OLD        OLD has archived all their commits.
#   from-OLD          The new owner writes to the repository.
set -fu
export PGBACKREST_STANZA=multigres PGBACKREST_LOG_LEVEL_FILE=off
export PGBACKREST_LOG_LEVEL_CONSOLE=error PGBACKREST_LOG_LEVEL_STDERR=off
place=${PGBACKREST_REPO1_PATH:-$(sed -n 's/^repo1-path=//p' "$PGBACKREST_CONFIG")} || exit

fail() {
    printf '%s\n' "$1"
    exit "${2:-1}"
}

# Sets $said to the names in a directory. pgBackRest prints warnings about its settings among them, at any log level.
list() {
    said=$(pgbackrest repo-ls "$@") ||
        fail "its bucket cannot be read: $(cause). Create the bucket, or correct the credentials or their permissions"
    said=$(printf '%s\n' "$said" | sed '/^P[0-9]*  *WARN: /d') || fail 'sed has failed'
}

# Like `list`, but only the names below which a file exists. A bucket with versions may still list those whose files are deleted.
list_used() {
    list --recurse --output=json "$1"
    said=$(
        IFS='}'
        for file in $said; do
            case $file in *'"type":"file"'*) file=${file#*\"} && printf '%s\n' "${file%%[\"/]*}" ;; esac
        done
    )
}

# Sets $own to the most complete mark of the owner, $former to that of the former one, and $stranger to that of another. The
# last part of a mark may be unknown.
look() {
    list_used owner
    own='' stranger='' former=''
    marks=$(printf '%s\n' "$said" | LC_ALL=C sed -E 's/[^A-Za-z0-9._-]/?/g; s/^(.{200}).*/\1/') || fail 'sed has failed'
    for mark in $marks; do
        if [ "$mark" = "$OWNER" ] || [ "${mark%_*}_" = "$OWNER" ]; then
            own=$OWNER
        elif [ "$mark" = "${OWNER%_*}_" ]; then
            own=${own:-$mark}
        elif [ "$mark" = "${FORMER_OWNER:-}" ]; then
            former=$mark
        else
            stranger=$mark
        fi
    done
}

# Sets $takeover to `pending` or `done`, if the mark $1 takes the prefix from the mark $2, or else from the owner.
find_takeover() {
    list_used "owner/$1"
    takeover=
    for name in $said; do
        for from in "${2:-$OWNER}" "${2:-${OWNER%_*}_}"; do
            case $name in "from-$from-pending-"*) takeover=${takeover:-pending} ;; "from-$from-"*) takeover='done' ;; esac
        done
    done
}

# Writes an entry whose name begins with $2 into the mark $1, and sets $entry to its path.
enter() {
    work=$(mktemp -d /data/mark-XXXXXXXXXX) || fail 'the data volume cannot be written'
    trap 'rm -rf "$work"' EXIT
    entry=owner/$1/$2${work##*-}
    # Only the creation of a stanza writes a file in every version of pgBackRest. It needs a data directory.
    data=${PGDATA:-$work}
    if [ ! -e "$data/global/pg_control" ]; then
        data=$work/empty
        initdb --no-sync --no-locale --auth=reject --pgdata="$data" >/dev/null || fail 'initdb has failed'
    fi
    said=$(pgbackrest --repo1-path="$place/$entry" --pg1-path="$data" --lock-path="$work" --no-online stanza-create 2>&1) ||
        fail "its bucket cannot be written: $(cause). Allow the credentials to write to $place"
    rm -rf "$work"
}

# Deletes with these arguments of `repo-rm`.
remove() {
    said=$(pgbackrest repo-rm "$@" 2>&1) || fail "its bucket refuses deletions: $(cause). Allow the credentials to delete in $place"
}
