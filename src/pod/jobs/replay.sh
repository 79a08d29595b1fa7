# shellcheck shell=sh disable=SC2034,SC2119,SC2120,SC2154 # The other parts share its variables and functions.
# Fetches a backup, replays the WAL, and judges where that has ended. A part of `restore.sh`.

# Waits until the recovery has finished. Fails if PostgreSQL exits first. The retention of the source waits while this
# prints progress. The arguments are further options.
is_recovered() {
    start -c archive_mode=off "$@" || return 1
    round=0 told=''
    until [ "$(sql template1 --command='SELECT pg_catalog.pg_is_in_recovery()' 2>/dev/null)" = f ]; do
        pg_ctl status --pgdata="$PGDATA" >/dev/null || return 1
        sleep 1
        [ $(((round += 1) % 60)) = 0 ] || continue
        segment=$(tail -n 1000 "$SERVER_LOG" | sed -n 's/.*restored log file "\(.*\)".*/\1/p' | tail -n 1)
        [ "${segment:=$told}" = "$told" ] || say "replays $segment"
        told=$segment
    done
}

# Sets $at to the position at which the recovery has ended, and $last to its segment. The last line of the new timeline's
# history has the previous timeline and that position.
find_end() {
    for history in "$PGDATA"/pg_wal/*.history; do :; done
    read -r timeline at _ <<END
$(tail -n 1 "$history")
END
    last=$(after_end 0)
}

# Prints the name of the segment that follows that of $at by $1.
after_end() {
    set -- $(((0x${at%/*} << 8 | 0x${at#*/} >> 24) + $1))
    printf '%08X%08X%08X' "$timeline" $(($1 >> 8)) $(($1 & 255))
}

# Prints why WAL was not replayed, from the log $1. PostgreSQL treats WAL that it cannot fetch or read as the end of the WAL.
# Only zeros are a real end: an abandoned timeline ends with them.
unread() {
    # The name of a restore point may look like an error.
    sed '/LOG: *\(starting point-in-time recovery to\|recovery stopping at restore point\) "/d' "$1" >"$STATE/replay"
    if grep ' ERROR: \[' "$STATE/replay" >"$STATE/errors"; then
        echo "WAL cannot be fetched: $(last_error "$STATE/errors")"
    elif grep 'LOG: .*\(invalid\|incorrect\|unexpected\|out-of-sequence\) ' "$STATE/replay" >"$STATE/errors"; then
        grep -v 'got 0$\|magic number 0000 ' "$STATE/errors" | sed 's/.*LOG: */WAL is damaged: /'
    fi
}

# True if the archive lacks the next segment, and has only a few later ones, which no backup needs. An instance pushes up to
# eight at once, and they arrive in any order.
is_in_last_batch() {
    read -r backed_up <"$STATE/backed-up" && expr "$backed_up" \<= "$last" >/dev/null &&
        expr "$newest" \<= "$(after_end 8)" >/dev/null && ! is_full || return 1
    for further in 0 1; do
        pgbackrest --log-level-console=off archive-get "$(after_end "$further")" "$STATE/probe" || return $(($? != 1))
    done
    return 1
}

# Judges a recovery without a target that has promoted the data. Sets $ended if it must not count, and $gap if it lacks WAL.
judge_end() {
    find_end
    read -r newest <"$STATE/newest" || { ended=${ended:-the WAL in the repository cannot be listed} && return; }
    # Names begin with the timeline. PostgreSQL finds no timeline after one whose history file is missing.
    if [ -z "$ended" ] && expr "$newest" \> "$last" >/dev/null; then
        ended="WAL is missing from $at on, although there is a later segment, ${newest%+}"
        [ "$part" != recover ] || ! is_in_last_batch || gap=$ended ended=''
    fi
    [ -n "$ended" ] && [ "$part" = recover ] || return 0
    if [ "${ACCEPTED_GAP:-}" = "$at" ]; then
        gap=$ended ended=''
    else
        ended="$ended. Bring it back, or give up all later commits with backup.acceptGapAt: $at"
    fi
}

# The source continues to archive. The replay must reach at least the segment that is the newest now. It must get past the last
# one of each backup, which is marked with a +, and may have been deleted with that backup.
note_newest() {
    pgbackrest --log-level-console=off info | sed -n 's|^ *wal archive min/max .*/||p; s|^ *wal start/stop: .*/ \(.*\)|\1+|p' |
        sort >"$STATE/ends"
    tail -n 1 "$STATE/ends" >"$STATE/newest"
    sed -n '/+$/p' "$STATE/ends" | tail -n 1 >"$STATE/backed-up"
}

# Fetches a backup or its missing part. Sets $is_unusable if a recovery should try an older one.
load() {
    is_unusable='' code=0
    if [ "$(cat "$STATE/fetched" 2>/dev/null)" != "$*" ]; then
        rm -f "$STATE/fetched" "$SERVER_LOG"
        fetch "$@" || code=$?
        # These codes stand for a wrong checksum and a missing file.
        case $part/$code in */0) ;; recover/26 | recover/55) is_unusable=yes && return ;; *) exit "$code" ;; esac
        note_newest
        line "$*" >"$STATE/fetched"
    fi
    [ "$part" != recover ] || [ -z "${REQUEST:-}" ] || check_request
}

# Loads a backup, and replays the WAL. On failure, sets $ended to the reason.
replay() {
    load "$@"
    [ -z "$is_unusable" ] || { ended="the backup is damaged: $(last_error "$STATE/multigres-restore.log")" && return; }
    is_recovered || runs=
    ended=$(unread "$SERVER_LOG") gap=''
    if [ -n "$runs" ]; then
        [ "$1" != --type=default ] || judge_end
    else
        [ "$part" != recover ] || ! grep -q 'WAL ends before end of online backup' "$SERVER_LOG" || is_unusable=yes
        [ -n "$ended" ] || ended=$(last_error "$SERVER_LOG")
        [ -n "$ended" ] || ended='PostgreSQL has exited without an error message'
    fi
    [ -z "$ended" ] || rm "$STATE/fetched"
}

# PostgreSQL's message if the WAL ends before the target.
UNREACHED='recovery ended before configured recovery target was reached'

# Sets $lost to the backups that lack their manifest or build on such a one, and $sets to the others, the newest first.
find_sets() {
    lost='' sets=''
    info=$(pgbackrest --output=json --log-level-console=off info) || fail 'the backups cannot be listed'
    for pair in $(line "$info" | grep -o '"label":"[^"]*",\("lsn":{[^}]*},\)\?"prior":[^,]*' |
        sed 's/"//g; s/^label:\([^,]*\),.*:/\1:/'); do
        set=${pair%:*}
        found=$(pgbackrest --log-level-console=off --log-level-stderr=error repo-ls "backup/multigres/$set/backup.manifest") ||
            fail "the manifest of backup $set cannot be checked"
        case "$lost " in *" ${pair#*:} "*) found='' ;; esac
        if [ -n "$found" ]; then sets="$set $sets"; else lost="$lost $set"; fi
    done
    [ -z "$lost" ] || say "these backups are missing:$lost"
    [ -z "$lost" ] || [ -n "$sets" ] || fail 'all backups are missing in the repository'
}

# pgBackRest's own words would not name the key.
check_key() {
    info=$(pgbackrest --output=json --log-level-console=off info) || fail 'the backups cannot be listed'
    case $info in
    *CryptoError* | *FormatError*) fail 'the encryption key is wrong or missing, or the index is damaged; correct encryptionKeySecretRef, or its Secret' ;;
    esac
}

recover() {
    check_key
    case " $* " in
    *" --type=name "*)
        # A restore point may be older than the newest backup, and repositories do not list restore points.
        find_sets
        ended='no backup can be read'
        for set in $sets; do
            replay --set="$set" "$@"
            [ "$ended" = "$UNREACHED" ] || break
        done
        ;;
    ' --type=default ')
        # An older backup leads to the same data, because the replay must reach the newest segment.
        find_sets
        replay "$@" ${lost:+"--set=${sets%% *}"}
        for set in ${sets#* }; do
            [ -z "$is_unusable" ] || replay "$@" --set="$set"
        done
        ;;
    *) replay "$@" ;;
    esac
    until=$(sed -n 's/.*last completed transaction was at log time //p' "$SERVER_LOG" | tail -n 1)
    case $ended in
    '') ;;
    "$UNREACHED") fail "the WAL in the repository ends${until:+ at $until,} before the target" ;;
    *) fail "$ended" ;;
    esac
    set=$(sed -n 's/.*restore backup set \([^,]*\),.*/\1/p' "$STATE/multigres-restore.log" | tail -n 1)
    silence=$(cat "$STATE/silence" 2>/dev/null) || silence=
    line "backup $set${until:+, WAL to $until}${gap:+. Later commits are lost: $gap}${silence:+. $silence}" >"$STATE/result"
}
