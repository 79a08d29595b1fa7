# shellcheck shell=sh
# shellcheck source=prelude.sh
. "$TESTS/start/postgresql/prelude.sh"

# Replaces the data by the copy $1.
roll_back() {
    cd "$ROOT" && rm -r "$PGDATA" && cp -a "$1" "$PGDATA" && cd "$PGDATA" || exit
}

# A snapshot of a running server ends in the middle of a segment.
up
sql 'create table rows as select 1 as id'
sql checkpoint
cp -a . "$ROOT/snapshot"
rm "$ROOT/snapshot/postmaster.pid"
sql 'insert into rows values (2)'
down
echo "current: $(starts copy-data)"

roll_back snapshot
echo "rolled back: $(starts copy-data)"
fact catchesUp true
up -o '-c archive_mode=off'
sql 'insert into rows values (3)'
down
echo "with other commits: $(starts copy-data)"

roll_back snapshot
echo "allowed to replay: $(starts copy-data)"
up
sql "select format('in recovery: %s, rows: %s', pg_is_in_recovery(), string_agg(id::text, ' ' order by id)) from rows"
