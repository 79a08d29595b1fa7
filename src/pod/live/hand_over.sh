# shellcheck shell=sh disable=SC2154 # marks.sh sets the variables.
# The former owner's part of a takeover. Succeeds if this instance may archive.
#
# If another cluster asks for the prefix, the instance refuses clients, and a primary says when it has archived their last
# commit. A bucket that cannot be read changes nothing. With the argument `look`, the script only refuses clients.
. "${0%/*}/lib.sh"

ask() {
    PGCONNECT_TIMEOUT=5 psql -XwAtq -h "$SOCKETS" -p "$PORT" -U "$POOLER_ROLE" -d postgres -c "$1"
}

# Gives a running server the rules that fit $TAKEN_OVER. While it waits for a standby, `pg_ctl` does so later.
apply_rules() (
    has_postmaster || exit 0
    lock_settings || exit
    for file in "$RULES.open" "$RULES"; do
        [ "$file" != "$RULES" ] || ! has_line "$RULES" '^# start ' || exit 0
        access_rules "$OWN_SETTINGS/pg_hba_own.conf" >"$RULES.new" && mv "$RULES.new" "$file" || exit
    done
    pg_ctl reload -s -D "$PGDATA"
)

# True once no client has a session. One that has passed the former rules may appear a moment later. A subscription would confirm
# rows to its publisher that the new owner never gets.
end_sessions() {
    [ -e "$PGDATA/standby.signal" ] ||
        ask 'set synchronous_commit = local; update pg_subscription set subenabled = false where subenabled' || return
    for pause in 0 1 1 1 1 1; do
        sleep "$pause"
        left=$(ask "select count(pg_terminate_backend(pid)) from pg_stat_activity
            where backend_type = 'client backend' and usename <> current_user or backend_type like 'logical replication%worker'") || return
        [ "$left" != 0 ] || [ "$pause" = 0 ] || return 0
    done
    return 1
}

# Ends the segment with the last commit, and notes its name. A further segment makes PostgreSQL call this script after that one.
end_wal() {
    last=$(ask 'select pg_walfile_name(pg_switch_wal())') && [ -n "$last" ] &&
        ask "select pg_create_restore_point('handover'), pg_switch_wal()" >/dev/null && echo "$last" >"$TAKEN_OVER"
}

has_archived() {
    set +f
    set -- "$PGDATA"/pg_wal/archive_status/????????????????????????.ready
    set -f
    [ ! -e "$1" ] || is_after "${1##*/}" "$last.ready"
}

answer() {
    list_used "owner/$stranger"
    case $said in *"$1-$own-"*) ;; *) enter "$stranger" "$1-$own-" ;; esac
}

close() {
    if [ ! -s "$TAKEN_OVER" ]; then
        touch "$TAKEN_OVER" && sync "$VOLUME" && apply_rules && server_is ready && end_sessions || return 0
        [ "$1" != look ] && [ ! -e "$PGDATA/standby.signal" ] && end_wal || return 0
    fi
    [ "$1" != look ] && [ -n "$own" ] && [ ! -e "$PGDATA/standby.signal" ] && read -r last <"$TAKEN_OVER" || return 0
    if has_archived; then answer closed; else answer closing; fi
}

look
takeover=
[ -z "$stranger" ] || find_takeover "$stranger"
if [ -n "$takeover" ]; then
    # The last WAL must reach the archive even if the answer does not.
    (close "${1:-}")
elif [ -n "$own" ] && [ -e "$TAKEN_OVER" ]; then
    rm "$TAKEN_OVER" && { apply_rules || touch "$TAKEN_OVER"; }
fi
case $own/$stranger in /*_*_*) fail "WAL is not archived, because the bucket is marked for $stranger" ;; esac
