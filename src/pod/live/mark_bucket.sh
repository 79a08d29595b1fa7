# shellcheck shell=sh disable=SC2154 # marks.sh sets the variables.
# Marks the repository of a shard as that of $OWNER. If the script fails, it prints what to do. Its exit code is 3 if the
# repository has the mark of another owner than $FORMER_OWNER, which is replaced.
#
# $IS_NEW is not empty until the shard has backups there, and $AWAITS_DATA until it has data. $1 selects the task:
#   look   only prints the mark of the former owner, if that is there.
#   take   gets the prefix for a shard that goes on with all that is archived, and prints what that may lack. See `take_over.sh`.
#   (none) lets the shard write to the repository.
task=${1:-}

refuse() {
    find_takeover "$stranger"
    case $takeover in
    pending) fail "$place is handed over to $stranger, which does not serve yet. To go on here, delete that cluster, and set backup.takeOverFrom: $stranger; see docs/disasters.md" 3 ;;
    done) [ -n "${AWAITS_DATA:-}" ] || fail "$place was taken over by $stranger. Use that cluster, or go on here with another keyPrefix; see docs/disasters.md" 3 ;;
    esac
    fail "$place is marked as the repository of $stranger. Use another keyPrefix, or take it over with backup.takeOverFrom: $stranger; see docs/disasters.md" 3
}

# Like `look`, but the former owner counts as a stranger where it must stay. A name that was left in a manifest must not undo
# a later takeover. Only a shard that goes on with all that is archived may.
look_again() {
    look
    [ -n "$former" ] && [ -z "$task" ] || return 0
    find_takeover "$former"
    [ "$takeover" != 'done' ] && [ -z "${AWAITS_DATA:-}" ] || stranger=$former
}

look_again
[ -z "$stranger" ] || refuse
[ -z "$IS_NEW${AWAITS_DATA:-}" ] || list
if [ -n "${AWAITS_DATA:-}" ] && [ -n "${FORMER_OWNER:-}" ] && ! has_backups; then
    [ -z "$former" ] || fail "$place has the mark $former, but no backups. Bring them back. For a new database, use another keyPrefix, and remove backup.takeOverFrom"
    [ -n "$own" ] || fail "$place has neither backups nor the mark $FORMER_OWNER. Correct the bucket or its keyPrefix. For a new database, remove backup.takeOverFrom"
fi
[ "$task" != look ] || fail "$former" 0

kind=${former:+from-$former-}
if [ -n "$IS_NEW" ]; then
    # Existing backups go to the database that has their data, not to a new one.
    ! has_backups || exit 0
elif [ -n "$former" ] && [ "$task" = take ]; then
    # If that owner has taken the prefix from this one, its manifest may still say so, which would count as a return.
    find_takeover "$former"
    [ -n "$takeover" ] || kind=${kind}pending-
elif [ "$own" = "$OWNER" ] && [ -z "$former" ]; then
    [ -n "${AWAITS_DATA:-}" ] && [ -n "${FORMER_OWNER:-}" ] || exit 0
    find_takeover "$OWNER" "$FORMER_OWNER"
    [ "$takeover" = pending ] || exit 0
    [ -z "$task" ] || { report_silence && exit 0; }
    kind=from-$FORMER_OWNER-
fi

enter "$OWNER" "$kind"
look_again
if [ -n "$stranger" ]; then
    pgbackrest repo-rm --recurse "$entry" >/dev/null 2>&1
    refuse
fi
if [ -n "$former" ]; then
    if [ "$task" = take ]; then take_over; else remove --recurse "owner/$former"; fi
fi
# Backups need the right to delete. The entry has further files.
[ -z "$IS_NEW" ] || remove "$entry/archive/multigres/archive.info.copy"
