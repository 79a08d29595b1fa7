# shellcheck shell=sh disable=SC2154 # marks.sh sets the variables.
# The new owner's part of a takeover, once its $entry asks the $former one for the prefix. `hand_over.sh` is the other part.

# Seconds after which an owner that runs has archived again, and so has seen the entry. Its `archive_timeout` is five minutes.
SILENCE=400
# More seconds than those for which an owner trusts its mark. See `archive_wal.sh`.
TRUST=60

# Sets $written to the time of a file, by the clock of the bucket.
find_time() {
    list --output=json "$1"
    written=${said##*\"time\":} written=${written%%[!0-9]*}
    [ -n "$written" ] || fail "the time of $1 cannot be read. Check what else deletes in $place"
}

# Returns once the former owner has archived its last commit, or has stopped archiving. It may take as long as its archive grows.
await_release() {
    find_time "$entry/archive/multigres/archive.info"
    asked=$written began=$(date +%s)
    while :; do
        newest=$(newest_archived) || fail 'the archive cannot be listed. Make the bucket readable'
        [ -n "$newest" ] || return 0
        find_time "archive/multigres$newest"
        list_used "owner/$OWNER"
        case $said in *"${entry##*/}"*) ;; *) fail "$former has taken its prefix back" ;; esac
        case $said in
        *"closed-$former-"*) return 0 ;;
        *"closing-$former-"*) ;;
        *) [ "$written" -le $((asked + TRUST)) ] || fail "$former still archives, and does not give way. Stop that cluster" ;;
        esac
        [ $((asked + $(date +%s) - began - written)) -lt "$SILENCE" ] || return 0
        sleep 3
    done
}

is_released() {
    list_used "owner/$OWNER"
    case $said in *"closed-$FORMER_OWNER-"*) ;; *) false ;; esac
}

# Prints what the archive may lack after a takeover.
report_silence() {
    is_released || echo "$FORMER_OWNER has not answered, so the commits that it has not archived are missing"
}

take_over() {
    . "${0%/*}/lib.sh"
    await_release
    remove --recurse "owner/$former"
    is_released || sleep "$TRUST"
    report_silence
}
