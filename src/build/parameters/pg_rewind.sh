#!/bin/sh
# Runs in place of `pg_rewind --source-server CONNECTION …`.
#
# Before version 16, pg_rewind takes the timeline of its source from the last checkpoint. Soon after a promotion, that is an
# earlier timeline, and pg_rewind leaves data that never starts again.
set -eu
PATH=${PATH#"${0%/*}:"}

if [ "${1-}" = --source-server ] && [ "$(cat "$PGDATA/PG_VERSION")" -lt 16 ]; then
    psql -Xwq -d "$2" -c CHECKPOINT
fi
exec pg_rewind "$@"
