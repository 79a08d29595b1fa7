# shellcheck shell=sh
# Lets logical slots follow the primary, if $SLOTS_DATABASE is set. `prepare` runs before each start, and `watch` all the time.
#
# PostgreSQL copies the slots to each standby that streams through a physical slot. A standby whose slot is missing does not
# stream at all. So it names one only after it has created it, and forgets it with each start and each change of its primary
# (planner/src/logins/slots.sql). No election waits for anything here.
#
# A consumer gets only WAL that one synchronous standby has, and so each successor. Until one is chosen, it waits for $PAUSE.
set -u
. "${0%/*}/lib.sh"
CONSUMERS=$OWN_SETTINGS/consumers.conf
FOLLOWER=$OWN_SETTINGS/follower.conf
HAD_COPIES=$VOLUME/slot-copies
PAUSE=multigres_pause
OURS="slot_type = 'physical' and slot_name ~ '^multigres_of_'"

ask() {
    PGCONNECT_TIMEOUT=2 PGDATABASE=$SLOTS_DATABASE timeout 5 psql -XwAtq -F ' ' -h "$SOCKETS" -p "$PORT" -U "$POOLER_ROLE" -c "$1"
}

ask_primary() {
    PGCONNECT_TIMEOUT=2 timeout 5 psql -XwAtq -d "$connection dbname=postgres" -c "$1"
}

await_slot() {
    printf '%s\n' "synchronized_standby_slots = '$1'" 'hot_standby_feedback = on' 'sync_replication_slots = off' \
        >"$CONSUMERS.new" && mv "$CONSUMERS.new" "$CONSUMERS"
}

# Runs a command, and lets the server read its settings.
reload_after() (
    lock_settings && "$@" && pg_ctl reload -s
)

name_slot() {
    own=${connection#* application_name=}
    own=multigres_of_$(echo "${own%% *}" | tr -c 'a-z0-9\n' _ | tail -c 51)
}

# The pooler replaces this file when it leaves a primary. A line is added to the very file that was read, so it cannot
# undo that.
name_database() {
    line=$(grep ^primary_conninfo <&5) && line=${line##*"$NEWLINE"} || return
    case $line in
    "primary_conninfo = '$connection'") ;;
    *) return 1 ;;
    esac
    case $line in
    *' dbname='*) ;;
    *) echo "primary_conninfo = '$connection dbname=postgres'" >>/proc/self/fd/5 ;;
    esac
} 5<"$PGDATA/postgresql.auto.conf"

use_slot() {
    name_database && printf '%s\n' "primary_slot_name = '$own'" 'sync_replication_slots = on' >"$FOLLOWER.new" &&
        mv "$FOLLOWER.new" "$FOLLOWER"
}

forget_slot() {
    true >"$FOLLOWER"
}

# The stream ends for a moment, so the standbys take turns. The sender of a former pod may still hold the slot.
follow() {
    is_created=$(ask_primary "select case when exists (select from pg_replication_slots where slot_name = '$own' and invalidation_reason is null)
          then true else pg_create_physical_replication_slot('$own') is not null end
        where not pg_is_in_recovery() and current_setting('synchronized_standby_slots') <> '' and not exists (
          select from pg_replication_slots where $OURS and slot_name <> '$own' and not active and inactive_since > now() - interval '3 s')
          and not exists (select from pg_replication_slots join pg_stat_replication held on held.pid = active_pid
            join pg_stat_replication newer using (application_name) where slot_name = '$own' and newer.pid <> held.pid)")
    [ "$is_created" != t ] || reload_after use_slot
}

check_slot() {
    slots=$(ask_primary "select count(*) from pg_replication_slots where slot_name = '$own' and invalidation_reason is null")
    [ "$slots" != 0 ] || reload_after forget_slot
}

# Prints the next step, and its arguments. Slots from a time as the primary would hold back vacuum, and keep out the copies.
# A primary chooses a standby only once its own rule is committed, and keeps it unless that lacks the WAL $1 of the last round.
look() {
    ask "do \$\$ begin
      perform pg_create_physical_replication_slot('$PAUSE') where not exists (select from pg_replication_slots where slot_name = '$PAUSE')
        and (select count(*) from pg_replication_slots) < current_setting('max_replication_slots')::int;
      perform pg_drop_replication_slot(slot_name) from pg_replication_slots where not active and case when pg_is_in_recovery()
        then exists (select from pg_stat_wal_receiver where status = 'streaming') and ($OURS or (failover and not synced))
        else $OURS and (invalidation_reason is not null or inactive_since < now() - interval '1 min') end;
    end \$\$;
    with chosen as (select current_setting('synchronized_standby_slots') as name),
    standbys as (select slot_name, flush_lsn from pg_replication_slots join pg_stat_replication on pid = active_pid
      where $OURS and sync_state in ('sync', 'quorum') and flush_lsn >= '$1')
    select 'lead', coalesce(substring(name from '^\w+\Z'), '-'), coalesce((select slot_name from standbys order by slot_name = name desc, flush_lsn desc limit 1), '$PAUSE'),
      coalesce((select max(flush_lsn) from standbys), '$1')
    from chosen, multigres.current_rule where not pg_is_in_recovery() and coordinator_term >= coalesce(substring(
      pg_read_file('$PROMISE', 0, 4096, true) from '(?i)revoked_?below_?term[^0-9]*([0-9]+)')::int8, 0)
    union all select case when exists (select from pg_stat_wal_receiver where status = 'streaming') then 'follow' else 'check' end,
      current_setting('primary_conninfo'), '', null
    where pg_is_in_recovery() and current_setting('primary_conninfo') <> '' and case
      when not exists (select from pg_stat_wal_receiver where status = 'streaming') then current_setting('primary_slot_name') <> ''
      else (current_setting('primary_slot_name') = '' or current_setting('primary_conninfo') !~ ' dbname=')
        and to_regprocedure('multigres.pg_reload_conf()') is not null end"
}

watch() {
    # Debian's programs on the path are Perl scripts.
    server=$(command -v postgres) && PATH=${server%/*}:$PATH
    reached=0/0
    while sleep 1.5; do
        step=$(server_is ready && look "$reached") || continue
        connection=${step#* }
        connection=${connection%  }
        case $step in
        lead*)
            # shellcheck disable=SC2086 # The words are names of slots and a position.
            set -- $step
            [ "$2" = "$3" ] || reload_after await_slot "$3"
            reached=$4
            ;;
        follow*) name_slot && follow ;;
        check*) name_slot && check_slot ;;
        esac
        [ "${step%% *}" = lead ] || reached=0/0
    done
}

prepare() {
    if [ -n "${SLOTS_DATABASE:-}" ]; then
        has_postmaster && return
        forget_slot && await_slot "$PAUSE" && true >"$HAD_COPIES"
    elif [ -e "$HAD_COPIES" ] && ! has_postmaster; then
        # SQL cannot drop a copy. After a promotion, its consumer could skip commits.
        rm -rf "$PGDATA"/pg_replslot/multigres_of_* "$PGDATA/pg_replslot/$PAUSE" || return
        [ ! -f "$PGDATA/standby.signal" ] || rm -rf "$PGDATA"/pg_replslot/* "$HAD_COPIES"
    fi
}

case $1 in
prepare) prepare ;;
watch) watch ;;
esac
