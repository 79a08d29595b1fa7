# Restores a shard from the backup of another one. $1 selects the task of this container:
#
# data    turns the backup and the WAL of the source into the data of the new shard. This container has only the repository
#         of the source, read-only.
# backup  takes the first backup of the new shard, from which its poolers start. This container has only the repository of
#         the new shard.
# recover is like `data` for a shard that comes back from its own repository, and ends early if that is empty.
# resume  is like `backup` for such a shard. It removes nothing that was there.
# drill   restores the newest backup with all WAL, and reads all data once.
#
# Further arguments are passed to `pgbackrest restore`. Each finished step leaves a mark on the volume, so that the next pod
# resumes after it.

STATE=/data/restore
SOCKETS=/data/pg_sockets
export PGDATA=/data/pg_data
SERVER_LOG=$STATE/postgresql.log
# The digest $REQUEST of the `restoreFrom` that has made the data. It is a part of each later backup.
MADE_BY=$PGDATA/restore_request

# The environment has the settings of the repository. But the script that fetches WAL needs a configuration file.
export PGBACKREST_CONFIG=/data/pgbackrest/pgbackrest.conf PGBACKREST_STANZA=multigres PGBACKREST_PROCESS_MAX=4
export PGBACKREST_PG1_PATH="$PGDATA" PGBACKREST_PG1_SOCKET_PATH="$SOCKETS" PGBACKREST_PG1_USER=postgres
export PGBACKREST_LOCK_PATH="$STATE/lock" PGBACKREST_SPOOL_PATH="$STATE/spool" PGBACKREST_LOG_PATH="$STATE"
export PGBACKREST_LOG_LEVEL_FILE=info PGBACKREST_LOG_LEVEL_CONSOLE=info
export PGBACKREST_COMPRESS_TYPE="${PGBACKREST_COMPRESS_TYPE:-zst}" PGBACKREST_START_FAST=y PGBACKREST_EXPIRE_AUTO=n
# An earlier container may have left these locks, and other processes may have its process ids now.
rm -f "$PGDATA/postmaster.pid"
mkdir -p "$STATE" "$SOCKETS" /data/pgbackrest
: >"$PGBACKREST_CONFIG"

runs=
record

# Runs the step named $1 unless it is marked as done. $2 is its function, which gets the remaining arguments.
take() {
    mark=$STATE/$2.done
    if [ -f "$mark" ]; then
        say "$1: done before"
    else
        run "$@"
        touch "$mark"
    fi
}

# Runs SQL in the database $1.
sql() {
    database=$1
    shift
    psql --no-psqlrc --quiet --tuples-only --no-align --set=ON_ERROR_STOP=1 \
        --host="$SOCKETS" --username=postgres --dbname="$database" "$@"
}

# Starts PostgreSQL without network connections. The arguments are further options. Fails if PostgreSQL exits at once.
start() {
    echo 'local all all trust' >"$STATE/pg_hba.conf"
    # Older versions refuse this setting.
    ! grep -qsx '1[7-9]\|[2-9][0-9]' "$PGDATA/PG_VERSION" || PGOPTIONS="$PGOPTIONS -c transaction_timeout=0"
    # A hot standby would need limits as high as those of the source. The parameters of the shard must neither hide errors,
    # nor end a check, nor start jobs. The options form one line, because a shell parses them.
    set -- "-c listen_addresses= -c port=5432 -c unix_socket_directories=$SOCKETS -c hba_file=$STATE/pg_hba.conf" \
        "-c ssl=off -c primary_conninfo= -c synchronous_standby_names= -c max_logical_replication_workers=0" \
        "-c autovacuum=off -c logging_collector=off -c log_destination=stderr -c log_statement=none" \
        "-c log_min_error_statement=panic -c lc_messages=C -c hot_standby=off" \
        "-c log_min_messages=warning -c log_error_verbosity=default -c statement_timeout=0" \
        "-c cron.launch_active_jobs=off -c 'log_line_prefix=%m [%p] '" "$@"
    # The Job may request less memory than an instance, and no huge pages.
    most=$((${MEMORY_BYTES:-0} / 2 / 8192))
    pages=$(postgres -C shared_buffers) || pages=0
    [ "$most" = 0 ] || [ "$pages" -le "$most" ] || set -- "-c shared_buffers=$most" "$@"
    set -- '-c huge_pages=off' "$@"
    pg_ctl start --silent --wait --timeout=8640000 --pgdata="$PGDATA" --log="$SERVER_LOG" --options="$*" || return 1
    runs=yes
}

stop() {
    pg_ctl stop --silent --wait --timeout=8640000 --mode=fast --pgdata="$PGDATA"
    runs=
}

# Waits until the recovery has finished. Fails if PostgreSQL exits first. The retention of the source waits while this
# prints progress. The arguments are further options.
is_recovered() {
    start -c archive_mode=off "$@" || return 1
    round=0 told=''
    until [ "$(sql template1 --command='SELECT pg_catalog.pg_is_in_recovery()' 2>/dev/null)" = f ]; do
        pg_ctl status --pgdata="$PGDATA" >/dev/null || return 1
        sleep 1
        [ $(((round += 1) % 60)) = 0 ] || continue
        segment=$(tail -n 1000 "$SERVER_LOG" | sed -n 's/.*restored log file "\(.*\)".*/\1/p' | tail -n 1)
        [ "${segment:=$told}" = "$told" ] || say "replays $segment"
        told=$segment
    done
}

# Sets $at to the position at which the recovery has ended, and $last to its segment. The last line of the new timeline's
# history has the previous timeline and that position.
find_end() {
    for history in "$PGDATA"/pg_wal/*.history; do :; done
    read -r timeline at _ <<END
$(tail -n 1 "$history")
END
    last=$(segment_at "$timeline" $((0x${at%/*} << 8 | 0x${at#*/} >> 24)))
}

# Prints the name of the segment with timeline $1 and number $2.
segment_at() {
    printf '%08X%08X%08X' "$1" $(($2 >> 8)) $(($2 & 255))
}

# Prints the name of the segment that follows $last by $1.
after_last() {
    segment_at "$timeline" $(((0x${at%/*} << 8 | 0x${at#*/} >> 24) + $1))
}

# Prints why WAL was not replayed, from the log $1. PostgreSQL treats WAL that it cannot fetch or read as the end of the WAL.
# Only zeros are a real end: an abandoned timeline ends with them.
unread() {
    # The name of a restore point may look like an error.
    sed '/LOG: *\(starting point-in-time recovery to\|recovery stopping at restore point\) "/d' "$1" >"$STATE/replay"
    if grep ' ERROR: \[' "$STATE/replay" >"$STATE/errors"; then
        echo "WAL cannot be fetched: $(last_error "$STATE/errors")"
    elif grep 'LOG: .*\(invalid\|incorrect\|unexpected\|out-of-sequence\) ' "$STATE/replay" >"$STATE/errors"; then
        grep -v 'got 0$\|magic number 0000 ' "$STATE/errors" | sed 's/.*LOG: */WAL is damaged: /'
    fi
}

# True if the archive lacks the next segment, and has only a few later ones, which no backup needs. An instance pushes up to
# eight at once, and they arrive in any order.
is_in_last_batch() {
    read -r backed_up <"$STATE/backed-up" && expr "$backed_up" \<= "$last" >/dev/null &&
        expr "$newest" \<= "$(after_last 8)" >/dev/null && ! is_full || return 1
    for further in 0 1; do
        pgbackrest --log-level-console=off archive-get "$(after_last "$further")" "$STATE/probe" || return $(($? != 1))
    done
    return 1
}

# Judges a recovery without a target that has promoted the data. Sets $ended if it must not count, and $gap if it lacks WAL.
judge_end() {
    find_end
    read -r newest <"$STATE/newest" || { ended=${ended:-the WAL in the repository cannot be listed} && return; }
    # Names begin with the timeline. PostgreSQL finds no timeline after one whose history file is missing.
    if [ -z "$ended" ] && expr "$newest" \> "$last" >/dev/null; then
        ended="WAL is missing from $at on, although there is a later segment, ${newest%+}"
        [ "$part" != recover ] || ! is_in_last_batch || gap=$ended ended=''
    fi
    [ -n "$ended" ] && [ "$part" = recover ] || return 0
    if [ "${ACCEPTED_GAP:-}" = "$at" ]; then
        gap=$ended ended=''
    else
        ended="$ended. Bring it back, or give up all later commits with backup.acceptGapAt: $at"
    fi
}

# The source continues to archive. The replay must reach at least the segment that is the newest now. It must get past the last
# one of each backup, which is marked with a +, and may have been deleted with that backup.
note_newest() {
    pgbackrest --log-level-console=off info | sed -n 's|^ *wal archive min/max .*/||p; s|^ *wal start/stop: .*/ \(.*\)|\1+|p' |
        sort >"$STATE/ends"
    tail -n 1 "$STATE/ends" >"$STATE/newest"
    sed -n '/+$/p' "$STATE/ends" | tail -n 1 >"$STATE/backed-up"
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

# Fetches a backup or its missing part. Sets $is_unusable if a recovery should try an older one.
load() {
    is_unusable='' code=0
    if [ "$(cat "$STATE/fetched" 2>/dev/null)" != "$*" ]; then
        rm -f "$STATE/fetched" "$SERVER_LOG"
        fetch "$@" || code=$?
        # These codes stand for a wrong checksum and a missing file.
        case $part/$code in */0) ;; recover/26 | recover/55) is_unusable=yes && return ;; *) exit "$code" ;; esac
        note_newest
        line "$*" >"$STATE/fetched"
    fi
    [ "$part" != recover ] || [ -z "${REQUEST:-}" ] || check_request
}

# Loads a backup, and replays the WAL. On failure, sets $ended to the reason.
replay() {
    load "$@"
    [ -z "$is_unusable" ] || { ended="the backup is damaged: $(last_error "$STATE/multigres-restore.log")" && return; }
    is_recovered || runs=
    ended=$(unread "$SERVER_LOG") gap=''
    if [ -n "$runs" ]; then
        [ "$1" != --type=default ] || judge_end
    else
        [ "$part" != recover ] || ! grep -q 'WAL ends before end of online backup' "$SERVER_LOG" || is_unusable=yes
        [ -n "$ended" ] || ended=$(last_error "$SERVER_LOG")
        [ -n "$ended" ] || ended='PostgreSQL has exited without an error message'
    fi
    [ -z "$ended" ] || rm "$STATE/fetched"
}

# PostgreSQL's message if the WAL ends before the target.
UNREACHED='recovery ended before configured recovery target was reached'

# Sets $lost to the backups that lack their manifest or build on such a one, and $sets to the others, the newest first.
find_sets() {
    lost='' sets=''
    info=$(pgbackrest --output=json --log-level-console=off info) || fail 'the backups cannot be listed'
    for pair in $(line "$info" | grep -o '"label":"[^"]*",\("lsn":{[^}]*},\)\?"prior":[^,]*' |
        sed 's/"//g; s/^label:\([^,]*\),.*:/\1:/'); do
        set=${pair%:*}
        found=$(pgbackrest --log-level-console=off --log-level-stderr=error repo-ls "backup/multigres/$set/backup.manifest") ||
            fail "the manifest of backup $set cannot be checked"
        case "$lost " in *" ${pair#*:} "*) found='' ;; esac
        if [ -n "$found" ]; then sets="$set $sets"; else lost="$lost $set"; fi
    done
    [ -z "$lost" ] || say "these backups are missing:$lost"
    [ -z "$lost" ] || [ -n "$sets" ] || fail 'all backups are missing in the repository'
}

# pgBackRest's own words would not name the key.
check_key() {
    info=$(pgbackrest --output=json --log-level-console=off info) || fail 'the backups cannot be listed'
    case $info in
    *CryptoError* | *FormatError*) fail 'the encryption key is wrong or missing, or the index is damaged; correct encryptionKeySecretRef, or its Secret' ;;
    esac
}

recover() {
    check_key
    case " $* " in
    *" --type=name "*)
        # A restore point may be older than the newest backup, and repositories do not list restore points.
        find_sets
        ended='no backup can be read'
        for set in $sets; do
            replay --set="$set" "$@"
            [ "$ended" = "$UNREACHED" ] || break
        done
        ;;
    ' --type=default ')
        # An older backup leads to the same data, because the replay must reach the newest segment.
        find_sets
        replay "$@" ${lost:+"--set=${sets%% *}"}
        for set in ${sets#* }; do
            [ -z "$is_unusable" ] || replay "$@" --set="$set"
        done
        ;;
    *) replay "$@" ;;
    esac
    until=$(sed -n 's/.*last completed transaction was at log time //p' "$SERVER_LOG" | tail -n 1)
    case $ended in
    '') ;;
    "$UNREACHED") fail "the WAL in the repository ends${until:+ at $until,} before the target" ;;
    *) fail "$ended" ;;
    esac
    set=$(sed -n 's/.*restore backup set \([^,]*\),.*/\1/p' "$STATE/multigres-restore.log" | tail -n 1)
    silence=$(cat "$STATE/silence" 2>/dev/null) || silence=
    line "backup $set${until:+, WAL to $until}${gap:+. Later commits are lost: $gap}${silence:+. $silence}" >"$STATE/result"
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

# Renames the database. A database named `postgres` must remain, because programs connect to it.
rename() {
    sql template1 --set=from="$SOURCE_DATABASE" --set=to="$DATABASE" <<'SQL'
SELECT 'ALTER DATABASE postgres RENAME TO postgres_of_source'
FROM pg_catalog.pg_database WHERE datname = :'from' AND datname <> :'to' AND :'to' = 'postgres' \gexec
SELECT pg_catalog.format('ALTER DATABASE %I RENAME TO %I', :'from', :'to') FROM pg_catalog.pg_database
WHERE datname = :'from' AND NOT EXISTS (SELECT FROM pg_catalog.pg_database WHERE datname = :'to') \gexec
SELECT 'CREATE DATABASE postgres', CASE WHEN NOT pg_catalog.has_database_privilege('public', 'template1', 'connect')
    THEN 'REVOKE CONNECT ON DATABASE postgres FROM PUBLIC' END
WHERE NOT EXISTS (SELECT FROM pg_catalog.pg_database WHERE datname = 'postgres') \gexec
SQL
    sql template1 --command='SELECT datname FROM pg_catalog.pg_database' | grep -qxF "$DATABASE" ||
        refuse "the backup has no database \"$SOURCE_DATABASE\""
    case $SOURCE_DATABASE in "$DATABASE" | postgres) return ;; esac
    ! sql template1 --command='SELECT datname FROM pg_catalog.pg_database' | grep -qxF "$SOURCE_DATABASE" ||
        refuse "the backup has a further database \"$DATABASE\"; give the new database another name"
}

# The tables of Multigres v0.1.0.
TABLES='current_rule: shard_id bytea, coordinator_term bigint, leader_subterm bigint, leader_id text, coordinator_id text, cohort_members text[], durability_policy_name text, durability_quorum_type text, durability_required_count integer, created_at timestamp with time zone
heartbeat: shard_id bytea, leader_id text, ts bigint
rule_history: coordinator_term bigint, leader_subterm bigint, event_type text, leader_id text, coordinator_id text, wal_position text, accepted_members text[], reason text, cohort_members text[], durability_policy_name text, durability_quorum_type text, durability_required_count integer, operation text, created_at timestamp with time zone
shard: oid bigint, tablegroup_oid bigint, shard_name text, key_range_start bytea, key_range_end bytea
tablegroup: oid bigint, name text, type text
tablegroup_table: oid bigint, tablegroup_oid bigint, name text'

# Resets the consensus tables of Multigres to those of a new shard.
forget() {
    tables=$(
        sql "$DATABASE" <<'SQL'
SELECT relname || ': ' ||
    pg_catalog.string_agg(attname || ' ' || pg_catalog.format_type(atttypid, atttypmod), ', ' ORDER BY attnum)
FROM pg_catalog.pg_class JOIN pg_catalog.pg_attribute ON attrelid = pg_class.oid AND attnum > 0 AND NOT attisdropped
WHERE relnamespace = pg_catalog.to_regnamespace('multigres') AND relkind NOT IN ('i', 'S') GROUP BY relname ORDER BY relname
SQL
    )
    if [ "$tables" != "$TABLES" ]; then
        say "schema multigres has: $tables"
        refuse "schema multigres of database \"$SOURCE_DATABASE\" is not that of Multigres v0.1.0, the only one that is known"
    fi
    sql "$DATABASE" --single-transaction --set=coordinator="$COORDINATOR" --set=policy="$DURABILITY_POLICY" \
        --set=quorum="$QUORUM_TYPE" --set=copies="$COPIES" <<'SQL'
TRUNCATE multigres.rule_history, multigres.heartbeat, multigres.current_rule;
INSERT INTO multigres.current_rule VALUES
    ('0', 0, 0, NULL, :'coordinator', '{}', :'policy', :'quorum', :'copies', pg_catalog.now());
SQL
}

# Replaces the password of the source, removes its replication settings, and disables its subscriptions. The superuser gets its
# settings here, because poolers connect before the operator does.
adopt() {
    # psql asks for the password twice, and sends only its verifier.
    password=$(tr -d '\r\n' <"$POSTGRES_PASSWORD_FILE")
    printf '%s\n' "$password" "$password" | sql template1 --command='\password postgres'
    sql "$DATABASE" --command="$SETTINGS_OF_SUPERUSER"
    sql template1 <<'SQL'
SELECT pg_catalog.format('ALTER SYSTEM RESET %I', name) FROM pg_catalog.pg_settings
WHERE name LIKE 'recovery_target%' OR name IN (
    'archive_command', 'archive_mode', 'primary_conninfo', 'primary_slot_name', 'restore_command',
    'synchronous_commit', 'synchronous_standby_names') \gexec
SQL
    # This catalog has those of all databases, also of closed ones, and no worker runs now.
    sql template1 --command='UPDATE pg_catalog.pg_subscription SET subenabled = false'
    cp "$PG_HBA" "$PGDATA/pg_hba.conf"
    rm -rf "$PGDATA/multigres"
    [ "$part" != data ] || line "${REQUEST:-}" >"$MADE_BY"
}

# Checks tables and indexes for inconsistencies, and reads all pages.
check() {
    pg_amcheck --all --install-missing --host="$SOCKETS" --username=postgres
    stop
    pg_checksums --check --pgdata="$PGDATA"
}

# Counts the complete backups of this job if $1 is true, and all other backups if it is false.
count() {
    sql template1 --set=job="$JOB_ID" --set=same="$1" <<'SQL'
\set info `pgbackrest --output=json --log-level-console=off info | grep -v '^P[0-9]*  *WARN: '`
SELECT pg_catalog.count(*)
FROM pg_catalog.jsonb_array_elements(:'info') stanza, pg_catalog.jsonb_array_elements(stanza -> 'backup') backup
WHERE (backup -> 'annotation' ->> 'job_id' IS NOT DISTINCT FROM :'job' AND backup ->> 'error' = 'false') = :'same'
SQL
}

# Marks a prefix in a bucket as that of this cluster, and fails if it has the mark of another one. See `mark_bucket.sh`.
claim() {
    said=
    [ ! -e /etc/pgctld/mark_bucket.sh ] || said=$(sh /etc/pgctld/mark_bucket.sh "$@") || fail "$said"
}

# Removes leftovers of earlier pods: WAL without a backup, which would conflict with the new timeline, the backup of an
# outdated request, or a damaged backup. An unreadable repository is never removed, because it may contain other backups.
clear() {
    # This command reports errors of the repository, which `count` hides.
    pgbackrest info >"$STATE/info"
    cat "$STATE/info"
    all=$(grep -c ' backup: ' "$STATE/info" || true)
    # A job id consists of the shard and the request.
    former=$(
        pgbackrest --output=json --log-level-console=off info | grep -o "\"job_id\":\"${JOB_ID%-*}[^\"]*\"" |
            grep -cvF "\"$JOB_ID\"" || true
    )
    if [ ! -f "$STATE/damaged" ] && grep -q 'missing stanza data' "$STATE/info"; then
        files=$(pgbackrest --recurse repo-ls backup)
        case $files in
        */backup.manifest*) refuse 'the repository of the new database has other backups already' ;;
        esac
    fi
    if [ -f "$STATE/damaged" ] || grep -q 'no valid backups\|missing stanza data' "$STATE/info" ||
        { [ "$all" != 0 ] && [ "$all" = "$former" ]; }; then
        pgbackrest stop
        pgbackrest --force stanza-delete
        pgbackrest start
        rm -f "$STATE/damaged"
    fi
}

# Takes the first backup, unless an earlier pod has taken it.
backup() {
    [ "$(count false)" = 0 ] || refuse 'the repository of the new database has other backups already'
    if [ "$(count true)" = 0 ]; then
        pgbackrest stanza-create
        # Nothing was archived when the timeline began.
        for history in "$PGDATA"/pg_wal/*.history; do
            pgbackrest archive-push "$history"
        done
        pgbackrest --type=full --annotation=table_group="$TABLE_GROUP" --annotation=shard="$SHARD" \
            --annotation=job_id="$JOB_ID" backup
    fi
    # `verify` always exits with 0, so its output decides.
    pgbackrest verify >"$STATE/verify"
    cat "$STATE/verify"
    if grep -q 'backup: .*status: \(invalid\|manifest missing\)' "$STATE/verify"; then
        # The next pod starts with an empty repository.
        touch "$STATE/damaged"
        fail 'the backup that was made is damaged'
    fi
    [ "$(count true)" = 1 ] || fail 'the backup is not complete'
}

# Sets $former to the mark of the former owner, if that still has the repository.
find_former() {
    [ "${PGBACKREST_REPO1_TYPE:-}" != s3 ] || [ -e /etc/pgctld/mark_bucket.sh ] || fail 'the mark of this cluster is not known yet'
    claim look
    former=$said
    # If that owner has taken the repository back, it has later commits than the data here.
    [ -z "$former" ] || [ ! -e "$STATE/silence" ] || rm -f "$STATE"/*.done "$STATE/fetched" "$STATE/silence"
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

report_full() {
    if [ -n "${MAY_GROW:-}" ]; then
        ask_for_room $(($(stat -f -c '%b * %S' /data) * 3 / 2))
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

part=$1
shift
case $part in recover | resume) export IS_NEW='' WHEN_FULL=report_full ;; esac
if [ "$part" = recover ]; then
    run 'read the mark' find_former
    run 'look for backups' look
    [ -z "$former" ] || run 'prove a restore' prove "$@"
    run 'mark the repository' take_over
fi
case $part in
data | recover)
    take 'restore the backup' recover "$@"
    [ -n "$runs" ] || start -c archive_mode=off
    take 'rename the database' rename
    take 'forget the old shard' forget
    take 'adopt the data' adopt
    stop
    ;;
backup)
    take 'mark the repository' claim
    # Every pod repeats this step, because the previous one may have left a partial repository.
    rm -f "$STATE/clear.done"
    take 'prepare the repository' clear
    start -c archive_mode=on -c "'archive_command=pgbackrest archive-push %p'"
    take 'make the first backup' backup
    stop
    ;;
resume)
    [ ! -e "$STATE/empty" ] || exit 0
    run 'check the mark' claim
    take 'make the first backup' resume
    ;;
drill)
    take 'restore the backup' recover "$@"
    [ -n "$runs" ] || start -c archive_mode=off
    take 'check the data' check
    ;;
esac
