# shellcheck shell=sh disable=SC2119 # The options of the server are optional.
# shellcheck source=prelude.sh
. "$TESTS/start/postgresql/prelude.sh"
touch "$ROOT/etc/pgctld/postgresql.conf"
fact single "{\"pod\": $ME, \"pooler\": \"a_b-0\", \"standbys\": \"None\"}"
up
sql "create schema multigres; create table multigres.current_rule as select 1 as coordinator_term, 1 as leader_subterm,
    '' as leader_id, '{}'::text[] as cohort_members, 1 as durability_required_count, now() as created_at"
pg_basebackup --no-sync --checkpoint=fast -D "$ROOT/backup"
down
cd "$ROOT" && rm -r "$PGDATA" && mv backup "$PGDATA" && cd "$PGDATA" || exit
touch standby.signal

"$LINKS/pg_ctl" start -s >&2
sql 'select pg_is_in_recovery(), coordinator_term, cohort_members, durability_required_count from multigres.current_rule'
cat multigres/single
existing "$REPOSITORY"/archive/multigres/17-1/*.history
flock -n ../single.lock true || echo locked
down
flock -w 30 ../single.lock echo free
