# shellcheck shell=sh disable=SC2034,SC2154 # restore.sh shares its variables.
# The steps of a shard that comes back from its own repository. A part of `restore.sh`.

# Sets $former to the mark of the former owner, if that still has the repository.
find_former() {
    [ "${PGBACKREST_REPO1_TYPE:-}" != s3 ] || [ -e /etc/pgctld/mark_bucket.sh ] || fail 'the mark of this cluster is not known yet'
    claim look
    former=$said
    # If that owner has taken the repository back, it has later commits than the data here.
    [ -z "$former" ] || [ ! -e "$STATE/silence" ] || rm -f "$STATE"/*.done "$STATE/fetched" "$STATE/silence"
}

# Fails if the backups are not the result of the manifest's `restoreFrom`. Data from release 7c464ec2 does not name its request,
# but its first backup does.
check_request() {
    if [ -e "$MADE_BY" ]; then
        ! grep -qxF "$REQUEST" "$MADE_BY" || return 0
    else
        ! pgbackrest --output=json --log-level-console=off info | grep -q "\"job_id\":\"restore-[^\"]*-$REQUEST\"" || return 0
    fi
    fail 'the backups in its own location are not the result of this restoreFrom. To restore anew, give the database another name or location. To go on with them, remove restoreFrom'
}

# Shows that the backups can be restored, while their former owner goes on. No WAL reaches this target, so the data is not
# promoted, and only the owner's last WAL is left to replay.
prove() {
    find_sets
    load "$@" ${lost:+"--set=${sets%% *}"}
    if [ -z "$is_unusable" ]; then
        is_recovered -c recovery_target_lsn=FFFFFFFF/0 || runs=
        if read -r newest <"$STATE/newest" && [ -z "$(unread "$SERVER_LOG")" ] && grep -qF "restored log file \"${newest%+}\"" "$SERVER_LOG"; then
            sed -i '/last completed transaction/!d' "$SERVER_LOG"
            return
        fi
    fi
    recover "$@"
    stop
    rm "$STATE/fetched"
}

# Takes the repository for this cluster, and notes what its former owner may not have archived.
take_over() {
    claim take
    line "$said" >"$STATE/silence"
    [ ! -e "$STATE/fetched" ] || note_newest
}

ask_for_room() {
    line "the volume is too small, and grows to $1 bytes"
    line "needs-bytes=$1"
}

# $size is that of the backup, once `look` has found it.
report_full() {
    if [ -n "${MAY_GROW:-}" ]; then
        room=$(($(stat -f -c '%b * %S' /data)))
        ask_for_room $(((room > ${size:-0} ? room : ${size:-0}) * 3 / 2))
    else
        line 'the volume is full. Ask for more storage, or raise growUpTo'
    fi
}

# Only a repository that can be listed, and has nothing of pgBackRest, counts as empty.
look() {
    rm -f "$STATE/empty"
    files=$(pgbackrest --log-level-console=off --log-level-stderr=error repo-ls)
    for file in $files; do
        case $file in archive | backup) break ;; *) file='' ;; esac
    done
    if [ -z "$files" ] || [ -z "$file" ]; then
        claim take
        touch "$STATE/empty"
        line "$NO_BACKUPS" >"$STATE/result"
        exit 0
    fi
    check_key
    size=$(backups | tail -n 1 | cut -d ' ' -f 2)
    [ -n "$size" ] || fail 'the repository has files, but no backup can be read. Repair it, or use another location for a new database'
    [ -z "${MAY_GROW:-}" ] || [ $(($(stat -f -c '%b * %S' /data))) -gt $((size * 5 / 4)) ] || fail "$(ask_for_room $((size * 3 / 2)))"
}

# Adds a backup of the new timeline. Instances start from the newest one, and the older ones have the former cohort.
resume() {
    for history in "$PGDATA"/pg_wal/*.history; do :; done
    JOB_ID=$JOB_ID-${history##*/}
    pgbackrest archive-push "$history"
    start -c archive_mode=on -c "'archive_command=pgbackrest archive-push %p'"
    pgbackrest --type=full --annotation=table_group="$TABLE_GROUP" --annotation=shard="$SHARD" --annotation=job_id="$JOB_ID" backup
    set=$(sed -n 's/.*new backup label = //p' "$STATE/multigres-backup.log" | tail -n 1)
    pgbackrest --set="$set" --output=text --verbose verify >"$STATE/verify"
    if ! grep -q "backup: $set, status: valid" "$STATE/verify"; then
        pgbackrest --set="$set" --repo1-retention-archive=9999999 expire
        fail 'the backup that was made is damaged'
    fi
    stop
}
