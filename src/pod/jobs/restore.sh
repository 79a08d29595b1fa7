# Restores a shard from the backup of another one. $1 selects the task of this container:
#
# data    turns the backup and the WAL of the source into the data of the new shard. This container has only the repository
#         of the source, read-only.
# backup  takes the first backup of the new shard, from which its poolers start. This container has only the repository of
#         the new shard.
# recover is like `data` for a shard that comes back from its own repository, and ends early if that is empty.
# resume  is like `backup` for such a shard. It removes nothing that was there.
# drill   restores the newest backup with all WAL, and reads all data once.
# rehearse is a drill with a new image. It starts with the parameters in $PRELOADS, and also loads all libraries.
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
    # pgBackRest has replaced any target of the source with its own.
    remove_overrides 'recovery_target\w*'
    # The source may have made room for prepared transactions with such a value.
    prepared=$(LC_ALL=C pg_controldata | sed -n 's/^max_prepared_xacts setting: *//p')
    [ "${prepared:-0}" = 0 ] || [ "$prepared" -le "$(postgres -C max_prepared_transactions)" ] ||
        set -- "-c max_prepared_transactions=$prepared" "$@"
    # The ConfigMap still has the parameters of the former image.
    [ -z "${PRELOADS:-}" ] || printf '\n%s\n' "$PRELOADS" >>"$PGDATA/postgresql.conf"
    # Older versions refuse this setting.
    ! grep -qsx '1[7-9]\|[2-9][0-9]' "$PGDATA/PG_VERSION" || PGOPTIONS="$PGOPTIONS -c transaction_timeout=0"
    # A hot standby would need limits as high as those of the source. The parameters of the shard must neither hide errors,
    # nor end a check, nor start jobs. The options form one line, because a shell parses them.
    set -- "-c listen_addresses= -c port=5432 -c unix_socket_directories=$SOCKETS -c hba_file=$STATE/pg_hba.conf" \
        "-c ssl=off -c primary_conninfo= -c synchronous_standby_names= -c max_logical_replication_workers=0" \
        "-c autovacuum=off -c logging_collector=off -c log_destination=stderr -c log_statement=none" \
        "-c log_min_duration_statement=-1 -c log_min_duration_sample=-1 -c log_transaction_sample_rate=0" \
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
    check_relations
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
drill | rehearse)
    take 'restore the backup' recover "$@"
    [ -n "$runs" ] || start -c archive_mode=off
    [ "$part" = drill ] || take 'load the libraries' load_libraries
    take 'check the data' check
    ;;
esac
