# shellcheck shell=sh
# The steps of a Job, whose files are in $STATE. Its termination message has the result, or the failed step and the reason.
set -eu

LAST_WORDS=${LAST_WORDS:-/dev/termination-log}
# The exit code if another attempt would fail in the same way. pgBackRest uses it for a backup that does not exist.
REFUSED=75

# The owner of a database may have shadowed built-in names, and changed its settings. These options of every session override
# them.
export PGOPTIONS="-c search_path=pg_catalog,pg_temp -c role=none -c standard_conforming_strings=on -c client_encoding=UTF8 \
-c default_transaction_read_only=off -c local_preload_libraries= -c statement_timeout=0 -c idle_session_timeout=0 \
-c idle_in_transaction_session_timeout=0 -c password_encryption=scram-sha-256 -c lock_timeout=0 -c temp_file_limit=-1 \
-c default_tablespace= -c exit_on_error=off -c session_preload_libraries="

# Prints its arguments as they are. `echo` would interpret backslashes.
line() {
    printf '%s\n' "$*"
}

say() {
    line "$0: $*"
}

fail() {
    line "$*" >"$STATE/why"
    exit 1
}

refuse() {
    line "$*" >"$STATE/why"
    exit "$REFUSED"
}

# Prints the last error in a log. Indented lines are details of pgBackRest, so the lines of PostgreSQL must not be
# indented. Logins that PostgreSQL refuses during its recovery do not count.
last_error() {
    sed -n '/^ /d; /FATAL: *the database system is /d; s/\(ERROR\|FATAL\|PANIC\|error\): *\(\[[0-9]*\]: *\)\{0,1\}/\n/; s/.*\n//p' "$1" | tail -n 1
}

# True if the volume has hardly any room. Failed writes leave some, and their errors may not have reached a log.
is_full() {
    [ $(($(stat -f -c '%a * %S' "$STATE"))) -lt 50000000 ] || grep -qs 'No space left on device' "$STATE/output" "${SERVER_LOG:-}"
}

# Writes the termination message. If the volume is full, the function $WHEN_FULL prints it.
finish() {
    code=$?
    [ "$code" = 0 ] || [ ! -f "${SERVER_LOG:-}" ] || tail -n 30 "$SERVER_LOG"
    # The recorder's file is complete only after its pipe is closed.
    exec >/dev/null 2>&1
    wait "$recorder" || true
    step=$(cat "$STATE/step")
    if [ "$code" = 0 ]; then
        cat "$STATE/result" >"$LAST_WORDS"
    elif [ -s "$STATE/why" ]; then
        line "$step: $(cat "$STATE/why")" >"$LAST_WORDS"
    else
        why=$(last_error "$STATE/output")
        # pgBackRest treats an unreadable repository as empty, and logs the cause as a warning.
        cause=$(sed -n 's/^ *[A-Za-z]*Error: //p' "$STATE/output" | tail -n 1)
        [ -z "$cause" ] || code=1
        line "$step: ${why:-ended with code $code}${cause:+ ($cause)}" >"$LAST_WORDS"
    fi
    [ "$code" = 0 ] || [ -z "${WHEN_FULL:-}" ] || ! is_full || "$WHEN_FULL" >"$LAST_WORDS"
    exit "$code"
}

# From now on, keeps a copy of the output, and writes the termination message at the end.
record() {
    line start >"$STATE/step"
    rm -f "$STATE/why" "$STATE/pipe"
    mkfifo "$STATE/pipe"
    tee "$STATE/output" <"$STATE/pipe" &
    recorder=$!
    exec >"$STATE/pipe" 2>&1
    trap finish EXIT
}

# Runs the step named $1. $2 is its function, which gets the remaining arguments.
run() {
    line "$1" >"$STATE/step"
    say "$1"
    shift
    "$@"
}
