# Checks that a new shard can write to its bucket, that no other database has backups there, and marks the prefix. The
# termination message says what is wrong, and what to do.
set -u
# The default configuration file of an image may be unreadable.
export PGBACKREST_CONFIG=/dev/null
PASSED=/data/bucket-checked
PROBE=write-test
MARK=/etc/pgctld/mark_bucket.sh
# The exit code of pgBackRest for a command that its version does not have.
NO_SUCH_COMMAND=48

fail() {
    echo "$1" | tee "${LAST_WORDS:-/dev/termination-log}"
    exit 1
}

# The backups belong to an instance that has started before, for example from a retained volume.
[ ! -e /data/pg_data ] && [ ! -e "$PASSED" ] || exit 0

place="$PGBACKREST_REPO1_S3_BUCKET$PGBACKREST_REPO1_PATH"
said=$(pgbackrest repo-ls 2>&1) ||
    fail "its bucket cannot be read: $(cause). Create the bucket, or correct the credentials or their permissions"
! printf '%s\n' "$said" | grep -qx 'archive\|backup' ||
    fail "$place has the backups of another database. Create the database with another keyPrefix, and with restoreFrom if it needs their data"
said=$(pgbackrest repo-put "$PROBE" 2>&1 </dev/null) || [ $? = "$NO_SUCH_COMMAND" ] ||
    fail "its bucket cannot be written: $(cause). Allow the credentials to write to $place"
pgbackrest repo-rm "$PROBE" || true
[ ! -e "$MARK" ] || said=$(sh "$MARK") || fail "$said"
touch "$PASSED"
