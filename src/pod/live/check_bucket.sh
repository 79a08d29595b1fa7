# shellcheck shell=sh
# Checks that a shard can write and delete in its bucket, that no other database has backups there, and marks the prefix. The
# termination message says what is wrong, and what to do. $IS_NEW is not empty while the shard has no data. While its backups
# move, $MOVES_TO is their new place.
set -u
# The default configuration file of an image may be unreadable.
export PGBACKREST_CONFIG=/dev/null
PASSED=/data/bucket-checked
PROBE=write-test-$(uname -n)
MARK=/etc/pgctld/mark_bucket.sh
# The exit code of pgBackRest for a command that its version does not have.
NO_SUCH_COMMAND=48

fail() {
    echo "$1" | tee "${LAST_WORDS:-/dev/termination-log}"
    exit 1
}

place="$PGBACKREST_REPO1_S3_BUCKET$PGBACKREST_REPO1_PATH"
if [ "$MOVES_TO" = "$PGBACKREST_REPO1_S3_ENDPOINT $PGBACKREST_REPO1_S3_REGION $place" ]; then
    [ "$MOVES_TO" != "$(cat "$PASSED" 2>/dev/null)" ] || exit 0
    taken='has backups already. Use another keyPrefix, or return to the former location'
else
    # The backups belong to an instance that has started before, for example from a retained volume.
    [ -n "$IS_NEW" ] && [ ! -e /data/pg_data ] && [ ! -e "$PASSED" ] || exit 0
    taken='has the backups of another database. Create the database with another keyPrefix. If it is that one, delete it and its empty volumes, and create it with backup.ifExists: Restore'
    MOVES_TO=
fi

said=$(pgbackrest repo-ls 2>&1) || case $said in
*certificate*) fail "its bucket cannot be read: $(cause). Correct the certificate of the endpoint, or name its authority in caSecretRef" ;;
*) fail "its bucket cannot be read: $(cause). Create the bucket, or correct the credentials or their permissions" ;;
esac
! has_backups || fail "$place $taken"
said=$(pgbackrest repo-put "$PROBE" 2>&1 </dev/null) || [ $? = "$NO_SUCH_COMMAND" ] ||
    fail "its bucket cannot be written: $(cause). Allow the credentials to write to $place"
# Without `repo-put`, this finds nothing to delete. So the script of the mark deletes a file too.
said=$(pgbackrest repo-rm "$PROBE" 2>&1) ||
    fail "its bucket refuses deletions: $(cause). Allow the credentials to delete in $place"
[ ! -e "$MARK" ] || said=$(sh "$MARK") || fail "$said"
printf '%s\n' "$MOVES_TO" >"$PASSED"
