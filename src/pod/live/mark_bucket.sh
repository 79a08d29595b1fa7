# shellcheck shell=sh
# Marks the repository of a shard as that of $OWNER. $IS_NEW is not empty until it has backups there. If the script fails,
# it prints what to do. Its exit code is 3 if the repository has the mark of another owner than $FORMER_OWNER, which is replaced.
#
# A mark is a directory owner/NAMESPACE_CLUSTER_KUBERNETES with any file in it. Buckets are not asked to compare and swap:
# each contender writes its own entry, looks again, and withdraws if it sees another owner. So at most one of them stays.
set -fu
export PGBACKREST_STANZA=multigres PGBACKREST_LOG_LEVEL_FILE=off
export PGBACKREST_LOG_LEVEL_CONSOLE=error PGBACKREST_LOG_LEVEL_STDERR=off
path=${PGBACKREST_REPO1_PATH:-$(sed -n 's/^repo1-path=//p' "$PGBACKREST_CONFIG")} || exit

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

# Sets $own to the most complete mark of the owner, and $stranger to that of another. The last part may be unknown.
look() {
    list owner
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

refuse() {
    fail "$path is marked as the repository of $stranger. Use another keyPrefix, or take it over with backup.takeOverFrom: $stranger; see docs/disasters.md" 3
}

look
# A name that was left in a manifest must not undo a later takeover. Only a restore of all that is archived may.
if [ -n "$former" ] && [ -z "${RESTORES:-}" ]; then
    list "owner/$former"
    case $said in *"from-$OWNER-"*) stranger=$former ;; esac
fi
[ -z "$stranger" ] || refuse
if [ -n "$IS_NEW" ]; then
    # Existing backups go to the database that has their data, not to a new one.
    list
    ! has_backups || exit 0
elif [ "$own" = "$OWNER" ] && [ -z "$former" ]; then
    exit 0
fi

work=$(mktemp -d /data/mark-XXXXXXXXXX) || fail 'the data volume cannot be written'
trap 'rm -rf "$work"' EXIT
entry=owner/$OWNER/${former:+from-$former-}${work##*-}
# Only the creation of a stanza writes a file in every version of pgBackRest. It needs a data directory.
data=${PGDATA:-$work}
if [ ! -e "$data/global/pg_control" ]; then
    data=$work/empty
    initdb --no-sync --no-locale --auth=reject --pgdata="$data" >/dev/null || fail 'initdb has failed'
fi
said=$(pgbackrest --repo1-path="$path/$entry" --pg1-path="$data" --lock-path="$work" --no-online stanza-create 2>&1) ||
    fail "its bucket cannot be written: $(cause). Allow the credentials to write to $path"
look
if [ -n "$stranger" ]; then
    pgbackrest repo-rm --recurse "$entry" >/dev/null 2>&1
    refuse
fi
[ -z "$former" ] || said=$(pgbackrest repo-rm --recurse "owner/$former" 2>&1) ||
    fail "its bucket refuses deletions: $(cause). Allow the credentials to delete in $path"
# Backups need the right to delete. The entry has further files.
[ -z "$IS_NEW" ] || said=$(pgbackrest repo-rm "$entry/archive/multigres/archive.info.copy" 2>&1) ||
    fail "its bucket refuses deletions: $(cause). Allow the credentials to delete in $path"
