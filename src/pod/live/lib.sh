# shellcheck shell=sh disable=SC2034 # The scripts that read this file use the variables.
# What the live scripts share: marker files, WAL positions, control data and processes. It needs $PGDATA.
#
# A question has three answers: yes, no and unknown. `set -e` does not apply in a condition, and a pipeline hides each failure
# but the last. So a guard gives each program a command of its own, and calls `unknown` if one fails.

VOLUME=${PGDATA%/*}
SOCKETS=$VOLUME/pg_sockets
PORT=5432

# Files of the pooler, and then ours. ../README.md says what each means, and who writes and reads it.
BACKUP_SETTINGS=$VOLUME/pgbackrest/pgbackrest.conf
PASSWORDS=$VOLUME/pgbackrest/pgbackrest.pgpass
PROMISE=$VOLUME/consensus_term.json
BOOTSTRAPPING=$VOLUME/.multigres-bootstrap-in-progress
INITIALIZED=$PGDATA/multigres/MULTIGRES_INITIALIZED

PARTLY_REWOUND=$PGDATA.rewind
UNREWINDABLE=$VOLUME/unrewindable
REWIND_LOG=$VOLUME/rewind.log
OWN_SEGMENTS=$VOLUME/own-segments
DISCARDED_WAL=$VOLUME/rewound
SYNCHRONOUS=$VOLUME/synchronous.conf
COPYING=$VOLUME/copy-data
COPIED=$VOLUME/copied
OF_NEW_SHARD=$VOLUME/of-a-new-shard
AWAITED_BACKUP=$VOLUME/awaited-a-backup
AWAITED_PEERS=$VOLUME/awaited-peers
ARCHIVE_PATIENCE=$VOLUME/archive-patience
ARCHIVE_TIMEOUT=$VOLUME/archive-timeout
PREFETCHED=$VOLUME/prefetched
ARCHIVED_COPY=$VOLUME/archived-copy
HAS_POOLER_ROLE=$PGDATA/has_pooler_role
SINGLE=$PGDATA/multigres/single
RULES=$VOLUME/pg_hba.conf
TAKEN_OVER=$VOLUME/taken-over
MADE_BY=$PGDATA/restore_request
LAST_START=${OWN_SETTINGS:-$VOLUME}/last-start
ACCEPTED=${OWN_SETTINGS:-$VOLUME}/accepted
LOG_PIPE=${OWN_SETTINGS:-$VOLUME}/log-pipe

# pgBackRest's code if the archive has a different file of the same name.
OTHER_CHECKSUM=45
# Bytes of a segment.
SEGMENT=16777216
NEWLINE='
'

# Ends the script, because $1 is not known. Within `$(…)`, the caller must pass the failure on.
unknown() {
    echo "${0##*/} stops, because it cannot read $1" >&2
    exit "${CODE_OF_UNKNOWN:-1}"
}

# True if the file $1 exists, and has a line that grep finds with the further arguments.
has_line() {
    searched=$1
    shift
    [ -e "$searched" ] || return 1
    grep -q "$@" "$searched" && return
    [ $? = 1 ] || unknown "$searched"
    return 1
}

# Makes the server read the file $1, if that exists.
include() {
    line="include_if_exists = '$1'"
    has_line "$PGDATA/postgresql.conf" -xF "$line" || printf '\n%s\n' "$line" >>"$PGDATA/postgresql.conf"
}

# A pod with the directory $OWN_SETTINGS has a copy of the parameters there, which only `reload.sh` changes. Writes the file
# with which its server starts: that of the data, with this copy in place of the ConfigMap's.
write_main_settings() {
    [ -n "${OWN_SETTINGS:-}" ] || return 0
    sed -e "/^include_if_exists = '.*\/postgresql.conf'$/s|'.*'|'$OWN_SETTINGS/postgresql.conf'|" \
        -e "s|^\(include[^']*'\)\([^/]\)|\1$PGDATA/\2|" "$PGDATA/postgresql.conf" \
        >"$OWN_SETTINGS/main.new" || return
    # See `slots.sh`.
    [ -z "${SLOTS_DATABASE:-}" ] ||
        printf "\ninclude_if_exists = '$OWN_SETTINGS/%s.conf'\n" consumers follower >>"$OWN_SETTINGS/main.new" || return
    mv "$OWN_SETTINGS/main.new" "$OWN_SETTINGS/main.conf"
}

# Keeps `reload.sh` and a start apart, until `flock -u 8`.
lock_settings() {
    exec 8>>"$OWN_SETTINGS/lock"
    flock -w 20 8
}

# Keeps `instance.sh` from starting a server for as long as file 7 is open, and waits for a start that it has begun.
hold_watchdog() {
    [ -e "$LAST_START" ] || return 0
    exec 7<"$LAST_START"
    flock -s -w 30 7
}

# Prints all rules for logins. $1: the file with those of the user.
access_rules() {
    if [ -e "$TAKEN_OVER" ]; then rules_of_pooler; else rules_of_all "$1"; fi
}

# Prints rules that let only the pooler's role log in.
rules_of_pooler() {
    general=$(rules_of_all /dev/null) || return
    printf '%s\n' "$general" | sed "s/^\([a-z]*\)  *all  *[^ ]*/\1 all $POOLER_ROLE/" || return
    # No such role exists. Without a rule, the server would log each check of `checks.pl`.
    echo 'local postgres pg_isready scram-sha-256'
}

rules_of_all() {
    # Only the containers of PostgreSQL and of the pooler reach the socket. So these need no restart for a new password.
    [ -z "${POOLER_ROLE:-}" ] || echo "local all postgres,$POOLER_ROLE trust"
    # With a user's certificate, other pods must use TLS, as at a gateway. Standbys do whenever it is offered. The exporter
    # connects from the same pod, without it.
    if [ -f /etc/multigres/tls/tls.key ]; then
        sed '/ reject$/!s/^host /hostssl /' "$1" "${0%/*}/pg_hba_template.conf"
        printf 'host all all %s scram-sha-256\n' 127.0.0.1/32 ::1/128
    else
        cat "$1" "$PGDATA/pg_hba.conf"
    fi
}

# Keeps the synchronous standbys in a file that `ALTER SYSTEM` does not change.
save_synchronous_standbys() {
    setting="^synchronous_standby_names = '[^']"
    has_line "$PGDATA/postgresql.auto.conf" "$setting" || return 0
    grep "$setting" "$PGDATA/postgresql.auto.conf" >"$SYNCHRONOUS.new"
    sync "$SYNCHRONOUS.new"
    mv "$SYNCHRONOUS.new" "$SYNCHRONOUS"
}

# Prints the values of the lines of `pg_controldata` with these names.
control() (
    lines=$NEWLINE$(LC_ALL=C pg_controldata "$PGDATA") || unknown 'the control file'
    for name; do
        value=${lines#*"$NEWLINE$name:"}
        [ "$value" != "$lines" ] || unknown "\"$name\" in the control file"
        value=${value%%"$NEWLINE"*}
        echo "${value#"${value%%[! ]*}"}"
    done
)

# True while data from a backup or a rewind is not consistent yet.
is_restoring() {
    [ ! -f "$PGDATA/backup_label" ] || return 0
    start=$(control 'Backup start location') || exit
    [ "$start" != 0/0 ]
}

is_rewound() {
    label=$PGDATA/backup_label
    [ -f "$label" ] || label=$label.old
    has_line "$label" -x 'BACKUP METHOD: pg_rewind'
}

# Converts a WAL position such as 1/30000A0 to bytes.
bytes_of() {
    echo $((0x${1%/*} << 32 | 0x${1#*/}))
}

# Converts bytes to a WAL position.
position_of() {
    printf '%X/%X\n' $(($1 >> 32)) $(($1 & 0xFFFFFFFF))
}

# Prints the timeline of a segment or a history file, from its name.
timeline_of() {
    echo $((0x${1%"${1#????????}"}))
}

# Prints the byte at which a segment begins, from its name.
start_of() {
    set -- "${1#????????}"
    bytes_of "${1%????????}/${1#????????}000000"
}

# Sets $next to the name of the segment after $1. False if $1 is no segment.
find_next() {
    [ "${#1}" = 24 ] || return 1
    set -- "${1%????????????????}" "${1#????????}"
    set -- "$1" $((0x${2%????????} * 256 + 0x${2#????????} + 1))
    next=$(printf %s%08X%08X "$1" $(($2 / 256)) $(($2 % 256)))
}

# Sets $newest to the path of the newest history file of this instance. On the first timeline, no such file exists.
find_newest_history() {
    for newest in "$PGDATA"/pg_wal/????????.history; do :; done
}

# Prints the byte at which the history $2 leaves timeline $1, if it does.
left_at() {
    while read -r timeline at _; do
        [ "$timeline" != "$1" ] || bytes_of "$at"
    done <<END
$2
END
}

# True if `pg_wal` has a segment with this name. A file that waits to be used again has another position in its header.
has_segment() {
    [ -s "$PGDATA/pg_wal/$1" ] || return 1
    address=$(od -An -tu8 -j8 -N8 "$PGDATA/pg_wal/$1") || unknown "segment $1"
    [ "${address##* }" = "$(start_of "$1")" ]
}

# True if this instance's own copy of segment $1 has a record from the position $2 on.
goes_beyond() {
    [ -e "$PGDATA/pg_wal/$1" ] || return 1
    code=0
    said=$(LC_ALL=C pg_waldump --start="$(position_of "$2")" --limit=1 "$PGDATA/pg_wal/$1" 2>&1) || code=$?
    case $code/$said in
    *rmgr:*) return 0 ;;
    # The WAL ends before that position or within its record, or the file was never written.
    0/* | 1/*'could not find'* | 1/*'error in WAL record'* | 1/*'WAL segment size'*) return 1 ;;
    esac
    unknown "segment $1: $said"
}

# Prints the byte at which the file $2 first differs from this instance's copy of segment $1, or nothing if they are equal.
differs_at() {
    said=$(LC_ALL=C cmp "$PGDATA/pg_wal/$1" "$2") && return
    case $said in *' differ: '*) said=${said#* differ: * } ;; *) return 1 ;; esac
    echo $(($(start_of "$1") + ${said%%,*} - 1))
}

# True if the file $1 was written in the last $2 seconds.
is_newer() {
    [ -e "$1" ] && age=$(($(date +%s) - $(stat -c %Y "$1"))) && [ "${age#-}" -lt "$2" ]
}

# True if the name $1 sorts after $2.
is_after() {
    # shellcheck disable=SC3012 # Each shell has this test.
    [ "$1" \> "$2" ]
}

# Copies the file $1 of the archive to $2, as it is and with no time limit.
get_archived() {
    pgbackrest --stanza=multigres --config="$BACKUP_SETTINGS" --no-archive-async --log-level-console=warn archive-get "$1" "$2"
}

list_archive() {
    timeout --foreground -s KILL "${ARCHIVE_SECONDS:-30}" pgbackrest --stanza=multigres --config="${PGBACKREST_CONFIG:-$BACKUP_SETTINGS}" \
        --io-timeout=10 --sort=desc repo-ls "archive/multigres$1"
}

# Prints the paths of the history files, and of the files of the newest directory with a segment, the newest first. An
# interrupted push may leave a directory without one.
archived() {
    versions=$(list_archive '') || return
    for version in $versions; do
        case $version in [0-9][0-9]-*) names=$(list_archive "/$version") || return ;; *) continue ;; esac
        found=
        for name in $names; do
            case $found$name in
            *.history) echo "/$version/$name" ;;
            0???????????????)
                files=$(list_archive "/$version/$name") || return
                for file in $files; do
                    case $file in *.tmp) ;; "$name"????????-*) found=yes && echo "/$version/$name/$file" ;; esac
                done
                ;;
            esac
        done
    done
}

# Prints the path of the newest segment of the archive, whose name there has its checksum.
newest_archived() {
    paths=$(archived) || return
    for path in $paths; do
        case $path in *.history) ;; *) echo "$path" && break ;; esac
    done
}

# True if the process in `postmaster.pid` is a living server. That of a single-user mode has a negative number.
has_postmaster() {
    read -r postmaster <"$PGDATA/postmaster.pid" && read -r _ program state _ <"/proc/$postmaster/stat" &&
        [ "$program" = '(postgres)' ] && [ "$state" != Z ]
} 2>/dev/null

# True if the server has noted the state $1, such as `starting` or `ready`.
server_is() {
    [ -f "$PGDATA/postmaster.pid" ] || return 1
    state=
    while read -r line || [ -n "$line" ]; do
        state=$line
    done <"$PGDATA/postmaster.pid"
    [ "$state" = "$1" ]
}

# True if the process with the directory $1 works in the data, as those of a server and of a rewind do.
uses_data() {
    # shellcheck disable=SC3013 # Each shell has this test.
    [ "$1/cwd" -ef "$PGDATA" ]
}

# True if another process with the name $1 works in the data.
has_process() {
    for process in /proc/[0-9]*; do
        uses_data "$process" && [ "$process" != "/proc/$$" ] && read -r program <"$process/comm" && [ "$program" = "$1" ] && return
    done
    return 1
} 2>/dev/null

# After a restart of the container, another process may have the number in these files. Neither pgctld nor PostgreSQL would
# then start a server. A crash can also leave them empty.
remove_stale_locks() {
    has_postmaster || has_process postgres || rm -f "$PGDATA/postmaster.pid" "$SOCKETS/.s.PGSQL.$PORT.lock"
}

# Opens the log of the container as file 3. pgctld keeps the output of most programs for itself.
open_log() {
    { read -r program <"/proc/$PPID/comm" && [ "$program" = pgctld ] && command exec 3>>"/proc/$PPID/fd/1"; } || exec 3>/dev/null
}

# Runs the further arguments, and passes on their errors after the name $1. A loop must not flood the log: in each ten minutes,
# a line appears once, and there are at most 20. A line ends before a password in a connection string.
log_errors() {
    (shift && "$@") 2>&1 >&4 4>&- | while IFS= read -r error; do
        error=${error%%password=*} error=${error%%://*}
        IFS=. read -r uptime _ </proc/uptime
        [ "${period:-}" = $((uptime / 600)) ] || period=$((uptime / 600)) logged=$NEWLINE left=20
        case $left$logged in 0* | *"$NEWLINE$error$NEWLINE"*) continue ;; esac
        logged=$logged$error$NEWLINE left=$((left - 1))
        printf '%s: %s\n' "$1" "$error" >&2
    done
} 4>&1

# Reports the progress of the step $1 in the background. See `work.sh`.
report() {
    [ ! -e "${0%/*}/work.sh" ] || CALLER=$$ exec sh "${0%/*}/work.sh" "$1" 3>&- 7>&- 9>&- &
}

# Waits for the end of the step $1, and fails once that has stood still for $2 seconds.
outlast() {
    sh "${0%/*}/work.sh" "$1" "$2" >/dev/null
}

# Keeps clients out of an instance that is about to lead, if another cluster takes its bucket over. Fails if the bucket hangs.
look_for_takeover() {
    [ ! -e "${0%/*}/hand_over.sh" ] || timeout -s KILL 3 sh "${0%/*}/hand_over.sh" look >&2 || [ $? != 137 ]
}

# Lets the operator replace the data, and tells it the reason $1. See `copy_data.sh`.
give_up_rewinding() {
    true >"$UNREWINDABLE" && printf 'multigres: unrewindable %s\n' "$1"
}
