# shellcheck shell=bash
# Administers the database $PGDATABASE beside its primary. $1 names the step, and $2 is the URI of an owner.
set -euo pipefail
export PGHOST=/data/pg_sockets PGUSER=postgres
owner=$2
cd /dev/shm

sql() { psql -XAtq -v ON_ERROR_STOP=1 -c "$1" "${@:2}"; }
rule() { sql 'select coordinator_term, leader_id from multigres.current_rule'; }

within_30_seconds() {
    for _ in $(seq 60); do
        "$@" && return
        sleep 0.5
    done
    echo "not within 30 s: $*" >&2
    false
}

says() { [[ $(sql "$@" 2>&1) == t ]]; }

# Makes the dump of a cluster of an earlier release, whose instances have other names.
dump_another_cluster() {
    createdb other
    sql "$MULTIGRES; update multigres.current_rule set coordinator_term = 99; create table orders as select 7 as v" other
    pg_dump --format=custom --file=other.dump other
    dropdb other
}

restore() {
    before=$(rule)
    dump_another_cluster
    # The objects of Multigres cause errors.
    pg_restore --clean --if-exists "$@" other.dump 2>errors || grep -q multigres errors
    says 'select v = 7 from orders'
    [[ $(rule) == "$before" ]]
}

as_owner() {
    restore --no-owner --dbname="$owner"
    says "select current_user = session_user and to_regclass('multigres.heartbeat')::oid < 16384" "$owner"
    vacuumdb --quiet --analyze --dbname="$owner" 2>/dev/null
    pg_dump "$owner" >own.sql
    grep -q '^COPY public.journal' own.sql
    [[ $(grep -cF multigres. own.sql) == 0 ]]
    # The other tables belong to the superuser.
    pg_dump --format=custom --table=orders --file=own.dump "$owner"
    pg_restore --clean --exit-on-error --dbname="$owner" own.dump
    sql "alter database $PGDATABASE allow_connections false" "${owner%/*}/postgres"
    within_30_seconds says "select datallowconn from pg_database where datname = '$PGDATABASE'" postgres
}

as_superuser() {
    restore --dbname="$PGDATABASE"
}

reset_all() {
    within_30_seconds grep -qs "$(sql 'show synchronous_standby_names' | tr '()' ..)" /data/synchronous.conf
    sql 'alter system reset all' -c "alter system set synchronous_commit = off" -c "alter system set work_mem = '7MB'" \
        -c 'select pg_reload_conf(), pg_sleep(0.3)' >/dev/null
    says "select current_setting('synchronous_standby_names') <> '' and current_setting('restore_command') <> ''"
    within_30_seconds says "select count(*) = 3 and count(*) filter (where name = 'synchronous_commit') = 0 from pg_file_settings
        where sourcefile like '%auto.conf' and (name ~ '^(archive_|restore_)' or setting = 'off')"
    segment=$(sql 'select pg_walfile_name(pg_switch_wal())')
    within_30_seconds says "select last_archived_wal >= '$segment' from pg_stat_archiver"
}

drop() {
    dropdb --force "$PGDATABASE"
}

replace() {
    dump_another_cluster
    drop
    createdb --template=template0 "$PGDATABASE"
    # The operator may be faster.
    timeout 20 pg_restore --single-transaction --dbname="$PGDATABASE" other.dump || :
    within_30_seconds says "select tableoid < 16384 and leader_id <> 'a_0' from multigres.current_rule"
}

"$1"
