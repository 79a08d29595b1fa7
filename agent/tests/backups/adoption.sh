# shellcheck shell=sh
# Restores data that is in place already, and makes it that of a new shard.
# shellcheck source=/dev/null
. "$TESTS/backups/job.sh"
sql() { "$REAL/psql" -XqAt --set=ON_ERROR_STOP=1 "$@"; }
restore() { job "{\"data\": [\"end\", $(adoption "$@")]}" | sed 's/WAL to .*/WAL to a time/'; }

"$REAL/pg_ctl" start --log=server.log >&2
sql --command='create database shop' --command='create database other'
sql shop --file="$TESTS/../src/start/tables.sql" --file=- 2>/dev/null <<'SQL'
insert into multigres.current_rule values ('0', 7, 0, 'old', 'old', '{old}', 'a', 'b', 1, now());
create subscription copy connection 'dbname=none' publication none with (connect = false);
update pg_subscription set subenabled = true;
alter database shop set default_transaction_read_only = on;
alter system set synchronous_standby_names = 'old';
alter system set shared_preload_libraries = 'gone';
SQL
"$REAL/pg_ctl" stop --mode=immediate >&2
touch "$PGDATA/recovery.signal" "$PGDATA/multigres/single"
backup 1F other 0
state newest=000000010000000000000001

restore none orders
#> 75 rename the database: the backup has no database "none"
restore shop other
#> 75 rename the database: the backup has a further database "other"; give the new database another name
restore other other
#> 75 forget the old shard: schema multigres of database "other" is not that of Multigres v0.1.0, the only one that is known
rm "$STATE/rename.done"
restore shop postgres '"digest"'
#> 0 backup newest, WAL to a time
asked
#> [restore]
cat "$PGDATA/restore_request"
#> digest
ls -d "$PGDATA/multigres" 2>/dev/null || grep -v '^#' "$PGDATA/postgresql.auto.conf" || echo 'nothing is left'
#> nothing is left

"$REAL/pg_ctl" start --log=server.log >&2
sql --no-password 2>/dev/null </dev/null || echo 'it asks for the password'
#> it asks for the password
PGPASSWORD="it's %s \\c" sql <<'SQL'
select string_agg(datname, ' ' order by datname) from pg_database;
select coordinator_term, coordinator_id, cohort_members, durability_required_count from multigres.current_rule;
select subenabled, current_setting('work_mem') from pg_subscription;
SQL
#> other postgres postgres_of_source template0 template1
#> 0|a_restore|{}|2
#> f|777kB
