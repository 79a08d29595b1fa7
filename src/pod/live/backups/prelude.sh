# shellcheck shell=bash
# The beginning of each script. It uses the settings with which PostgreSQL archives its WAL.
set -euo pipefail
export PGBACKREST_CONFIG=/data/pgbackrest/pgbackrest.conf PGPASSFILE=/data/pgbackrest/pgbackrest.pgpass
export PGBACKREST_STANZA=multigres PGBACKREST_LOG_LEVEL_FILE=off PGBACKREST_LOG_LEVEL_CONSOLE=off
export PGBACKREST_LOG_LEVEL_STDERR=error LC_ALL=C TZ=UTC
# The backup of a standby takes its lock here on the primary.
export PGBACKREST_LOCK_PATH=/data/pgbackrest/server-lock
# PostgreSQL may pass on settings for its own archiving, whose spool directory and lock no script may use.
export PGBACKREST_ARCHIVE_ASYNC=n
unset PGBACKREST_PROCESS_MAX PGBACKREST_ARCHIVE_GET_QUEUE_MAX PGBACKREST_ARCHIVE_PUSH_QUEUE_MAX

# Prints the backups in one line. Their references would grow with the square of their number. An error can quote encrypted bytes.
backups() {
    local json
    json=$(pgbackrest --output=json info) || return
    LC_ALL=C sed '/FormatError/s/[^ -~]//g; s/^/info /; s/"reference":\[[^]]*\]/"reference":null/g' <<<"$json"
}
