# shellcheck shell=sh
# `check` fails, and says why, if the only instance of a shard must not serve its data. `prepare` also makes it the primary.
# $POD is the pod of that instance, $POOLER the id of its pooler, and $DATABASE the database with the consensus.
# $STANDBYS is `joining` while the shard gets further instances, and `joined` ever after.
set -eu
. "${0%/*}/lib.sh"
RESTORE='run kubectl multigres restore, which recovers what was archived'

refuse() {
    echo "$1"
    exit 1
}

# True if a copy of a backup may lack commits. The instance has archived a new timeline before it accepted the first one.
may_lack_commits() {
    [ ! -s "$SINGLE" ] || return 0
    timeline=$(sed -n 's/^START TIMELINE: //p' "$PGDATA/backup_label")
    [ -n "$timeline" ] || return 0
    files=$(archived) || refuse 'the archive cannot be read. Make the repository readable'
    case $files in *"/$(printf %08X $((timeline + 1))).history"*) return 0 ;; esac
    return 1
}

# True if the data has served with standbys. The first backup of a new or restored shard has neither setting.
was_replicated() {
    has_line "$PGDATA/postgresql.auto.conf" -E "^(synchronous_standby_names|primary_conninfo) = '[^']"
}

check() {
    [ "$(uname -n)" = "$POD" ] || refuse "with AT_LEAST_1, only pod $POD may run. Remove this instance"
    if [ -e "$BOOTSTRAPPING" ]; then
        [ -z "$HAD_BACKUP" ] || refuse 'the data is lost, and no backup can be read. Bring one of them back'
        # The pooler discards this data after the first backup.
        exit 0
    elif [ ! -e "$SINGLE" ] && { [ ! -f "$PGDATA/backup_label" ] || was_replicated; }; then
        refuse "the data is from a shard with several instances, and may lack commits. Create the database with its former durabilityPolicy, or $RESTORE"
    elif [ -f "$PGDATA/backup_label" ]; then
        ! may_lack_commits ||
            refuse "the only instance has lost its data, and the backups may lack the last commits. Bring its volume back, or $RESTORE"
    fi
}

sql() {
    PGOPTIONS='-c search_path=pg_catalog -c statement_timeout=0 -c default_transaction_read_only=off' \
        psql -XwqAt -v ON_ERROR_STOP=1 -v pooler="$POOLER" -h "$SOCKETS" -p "$PORT" -U postgres -d "$DATABASE"
}

# Promotes the data, and writes the rule of the consensus, while neither the pooler nor a client can log in. The marker is
# empty meanwhile.
appoint() {
    mkdir -p "${SINGLE%/*}"
    touch "$SINGLE"
    sync "$SINGLE" "${SINGLE%/*}"
    [ ! -f "$PGDATA/standby.signal" ] || mv "$PGDATA/standby.signal" "$PGDATA/recovery.signal"
    echo 'local all postgres trust' >"$VOLUME/single_hba.conf"
    log=${POSTGRESQL_LOG:-/dev/null}
    [ ! -p "$LOG_PIPE" ] || log=$LOG_PIPE
    # The socket is the usual one, because the check for hangs uses it. A hot standby would need the limits of the backup.
    pg_ctl start -s -t 86400 -D "$PGDATA" -l "$log" -o "-c listen_addresses= -c port=$PORT" \
        -o "-c unix_socket_directories=$SOCKETS -c hba_file=$VOLUME/single_hba.conf -c hot_standby=off"
    trap 'pg_ctl stop -s -D "$PGDATA"' EXIT
    until pg_isready -q -h "$SOCKETS" -p "$PORT" -U postgres -d "$DATABASE"; do
        pg_ctl status -D "$PGDATA" >/dev/null
        sleep 0.2
    done
    # With a count of 1, an orchestrator could demote the instance for good. Multigres leaves a rule with 0 alone.
    sql <<'SQL'
update multigres.current_rule
set coordinator_term = coordinator_term + 1, leader_subterm = 0, leader_id = :'pooler', cohort_members = array[:'pooler'],
    durability_required_count = 0, created_at = pg_catalog.now();
SQL
    trap - EXIT
    # This waits for the archiver.
    pg_ctl stop -s -t 86400 -D "$PGDATA"
    for file in "$PGDATA"/pg_wal/archive_status/*.history.ready; do
        [ ! -e "$file" ] || refuse 'the new timeline is not archived. Make the repository writable'
    done
    echo "$POOLER" >"$SINGLE"
    sync "$SINGLE"
}

# True if this is an ordinary instance. The first one becomes that when the operator removes its marker, up to a minute before
# $STANDBYS says so.
has_peers() {
    case $STANDBYS in
    joining) [ "$(uname -n)" != "$POD" ] || { [ ! -e "$SINGLE" ] && was_replicated; } ;;
    *) [ -n "$STANDBYS" ] ;;
    esac
}

if has_peers; then
    # A copy of an older backup has the marker too. Other such data would start as a primary whose commits wait for nobody.
    [ ! -e "$SINGLE" ] || [ -f "$PGDATA/backup_label" ] || was_replicated ||
        refuse "the data is from the time of a single instance. If the other instances serve, delete this pod with its volume. Otherwise, $RESTORE"
    rm -f "$SINGLE"
    exit 0
fi
check
[ "$1" != check ] || exit 0
# A pod that was deleted by force may still run, and PostgreSQL's own lock does not reach into other pods. The caller has
# opened file 9 on the volume. The server inherits it, and so holds this lock until its last process ends.
flock -w 3 9 || refuse 'another server may still use this volume. Wait until the former pod has ended'
remove_stale_locks
grep -qsxF "$POOLER" "$SINGLE" || appoint
# Nobody would promote a standby.
rm -f "$PGDATA/standby.signal"
