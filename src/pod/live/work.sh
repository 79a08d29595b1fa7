# shellcheck shell=sh
# Follows the step $1 to its end: a recovery, rewind, checkpoint or shutdown. With $2, it fails once the step has stood still for
# that many seconds. A checkpoint ends with the process $CALLER.
#
# PostgreSQL answers no query meanwhile, so the operator reads these lines in the log of the container:
#   multigres: STEP BEGAN SECOND BYTES TOTAL   SECOND is that of the last progress. The sizes are 0 if unknown.
#   multigres: ended BEGAN
. "${0%/*}/lib.sh"
step=$1 patience=${2:-}
cd / || exit
exec 2>&1 </dev/null
# Bytes in a second that are more than the log lines of a process that only waits.
LEAST=16384

is_running() {
    case $step in
    rewind) has_process pg_rewind ;;
    checkpoint) [ -e "/proc/$CALLER" ] ;;
    shutdown) has_postmaster && [ "${server:=$postmaster}" = "$postmaster" ] ;;
    recovery)
        # A server needs some time until it has written its file, and more until that has its state.
        has_postmaster || return $((${server:-0} || second >= 10))
        [ "${server:=$postmaster}" = "$postmaster" ] && ! server_is ready && ! server_is stopping
        ;;
    esac
}

# Adds the counters of a process. A server that waits for WAL reads the same pages again and again, so only its reads from
# the disk count, and not those of its children. A sync moves no bytes, but wakes while it waits for a disk that works.
count() {
    file=$1/task/${1##*/}/io
    [ "$step" != rewind ] || file=$1/io
    while read -r key value; do
        case $step/$key in */wchar: | */read_bytes: | rewind/rchar:) moved=$((moved + value)) ;; esac
    done <"$file"
    while read -r key value _; do
        case $key in
        State:) [ "$value" = D ] || break ;;
        voluntary_ctxt_switches:) wakes=$((wakes + value)) ;;
        esac
    done <"$1/status"
}

measure() {
    moved=0 wakes=0 sent=
    for process in /proc/[0-9]*; do
        uses_data "$process" || continue
        IFS= read -r title <"$process/cmdline"
        case $title in postgres:*' startup'* | postgres:*' checkpointer'* | *pg_rewind*) count "$process" ;; esac
        case $title in postgres:*' startup'*) note_segment "$process" ;; esac
        # A shutdown waits for these. Their titles end with their positions.
        case $step/$title in shutdown/postgres:*' walsender '*) sent=$sent$title ;; esac
    done 2>/dev/null # Processes may end meanwhile.
    # A shutdown ends with the archiving of the last segments.
    [ "$step" != shutdown ] || { set -- "$PGDATA"/pg_wal/archive_status/*.ready && queued=$#; }
}

# Notes the segment that a process replays. It reads that of its checkpoint first, and then goes back.
note_segment() {
    # shellcheck disable=SC2046
    set -- $(readlink "$1"/fd/*)
    for file; do
        case $file in */pg_wal/????????????????????????) at=$(start_of "${file##*/}") ;; *) continue ;; esac
        [ "$at" -le "$reached" ] && [ "$at" -ge $((reached - SEGMENT)) ] || reached=$at
    done
}

# Prints the bytes that are done, and all bytes.
sizes() {
    case $step in
    recovery)
        # shellcheck disable=SC2010 # The names are plain.
        newest=$(ls -t "$PGDATA/pg_wal" | grep -xm 1 '[0-9A-F]\{24\}') && [ "$reached" != 0 ] &&
            echo $((reached - ${first:-$reached})) $(($(start_of "$newest") + SEGMENT - ${first:-$reached}))
        ;;
    rewind) tail -n 3 "$REWIND_LOG" | sed -n 's|^ *\([0-9]*\)/\([0-9]*\) kB .*|\1 \2|p' | tail -n 1 |
        { read -r copied all && echo $((copied << 10)) $((all << 10)); } ;;
    *) false ;;
    esac || echo 0 0
}

follow() {
    while sleep 1 && is_running; do
        second=$((second + 1)) place=$reached/$queued/$sent moved_before=$moved wakes_before=$wakes
        measure
        { [ "$second" != 1 ] && [ "$step/${server:-}" != recovery/ ]; } || continue
        if [ "$place" != "$reached/$queued/$sent" ] || [ $((moved - moved_before >= LEAST || (wakes_before && wakes > wakes_before))) = 1 ]; then
            advanced=$second
        fi
        [ "$reached" = 0 ] || [ "${first:=$reached}" -le "$reached" ] || first=$reached
        still=$((second - advanced))
        [ -z "$patience" ] || [ "$still" -lt "$patience" ] || exit 1
        [ $((second % (still < 10 ? 2 : 10))) = 0 ] || continue
        # On busy cores, a round takes more than a second.
        now=$(date +%s) || continue
        : "${began:=$((now - second))}"
        [ "$advanced" = "$told" ] || told=$advanced elapsed=$((now - began))
        echo "multigres: $step $began $elapsed $(sizes)"
        { [ "$step" = recovery ] && (is_rewound && is_restoring); } || continue
        is_after_rewind=yes
        [ "$still" -lt 30 ] || give_up_rewinding 'the rewound data does not get the WAL that it needs to start'
    done
    [ -z "${began:-}" ] || echo "multigres: ended $began"
    [ -z "${is_after_rewind:-}" ] || ! server_is ready || rm -f "$UNREWINDABLE"
}

second=0 advanced=0 told=0 elapsed=0 reached=0 queued=0 moved=0 wakes=0 sent=
[ "$step" != shutdown ] || is_running || exit 0
if [ -n "$patience" ]; then follow; else log_errors work.sh follow; fi
