# shellcheck shell=sh
# The first process of PostgreSQL's container: runs its arguments, the command of pgctld, and watches PostgreSQL. An exec probe
# would cost the node far more than its command.
#
# $READINESS_SOCKET is the socket of pgctld, and $POSTGRESQL_LOG the log of PostgreSQL. `refresh.sh` has further settings.
. "${0%/*}/lib.sh"
# A container's first process would ignore this signal, and the kubelet does not repeat it.
trap 'exit 143' TERM INT
SCRIPTS=${0%/*}
# Seconds without an answer after which the container ends.
HANG=20
# Seconds without a server after which the pooler will not start one. It tries every five seconds.
FORGOTTEN=7
LOG_BYTES=16777216

# Without a locale, initdb would choose SQL_ASCII.
export LANG="${LANG:-en_US.UTF-8}"
# pgctld only waits for programs. Further threads would spin each time it wakes.
export GOMAXPROCS=1
# pgctld lets pgBackRest's server listen only on IPv4. `::` serves both families. Link-local and loopback addresses do not count.
if grep -qsv '^fe[89ab]\|^0\{31\}1' /proc/net/if_inet6; then
    export PGBACKREST_TLS_SERVER_ADDRESS=::
fi

copy_log() (
    umask 077
    touch "$POSTGRESQL_LOG"
    rm -f "$LOG_PIPE"
    [ -x /usr/bin/perl ] && mkfifo "$LOG_PIPE" || exit
    # The pipe stays open, so that the server outlives a filter that is killed.
    until LC_ALL=C /usr/bin/perl "$SCRIPTS/copy_log.pl" "$POSTGRESQL_LOG"; do sleep 1; done <>"$LOG_PIPE" &
)

limit_log() {
    [ "$(wc -c <"$POSTGRESQL_LOG")" -ge "$LOG_BYTES" ] || return 0
    # It is emptied even if the volume has no room for the copy.
    cp "$POSTGRESQL_LOG" "$POSTGRESQL_LOG.1"
    true >"$POSTGRESQL_LOG"
}

# Takes a second or more, and returns the exit code of pg_isready. While the instance is ready, one process asks several times.
ask() {
    if [ -e "$READINESS_SOCKET" ] && [ -e "$SCRIPTS/checks.pl" ] && [ -x /usr/bin/perl ] && [ "$answer" = 0 ]; then
        LC_ALL=C /usr/bin/perl "$SCRIPTS/checks.pl" repeat 3 "$SOCKETS" "$PORT" 2 "$ACCEPTED"
    else
        sleep $((answer == 0 ? 2 : 1))
        pg_isready -h "$SOCKETS" -p "$PORT" -t 3 -q
    fi
}

# `/ready` only asks if both sockets are open, which they also are while PostgreSQL recovers or hangs.
show_readiness() {
    if [ "$answer" = 0 ]; then
        [ -e "$READINESS_SOCKET" ] || mv "$READINESS_SOCKET.hidden" "$READINESS_SOCKET"
    else
        [ ! -e "$READINESS_SOCKET" ] || mv "$READINESS_SOCKET" "$READINESS_SOCKET.hidden"
    fi
}

# A server that refuses connections because it starts, recovers or shuts down has answered.
hangs() {
    if [ "$answer" != 2 ] || ! has_postmaster; then
        silent_since=
        return 1
    fi
    IFS=. read -r now _ </proc/uptime
    [ $((now - ${silent_since:=$now})) -ge "$HANG" ]
}

# True if the instance has voted, has followed a primary, or is a single one.
has_served() {
    [ -e "$PROMISE" ] || [ -s "$SINGLE" ] || grep -qs "^primary_conninfo = '[^']" "$PGDATA/postgresql.auto.conf"
}

# True if such an instance has had neither a server nor a rewind for a while. A pooler that makes a first backup, or
# restores one, stops its server for longer.
is_forgotten() {
    if [ "$answer" != 2 ] || [ ! -s "$LAST_START" ] || ! has_served || has_process postgres || ! flock -n 7; then
        idle_since=
        return 1
    fi
    IFS=. read -r now _ </proc/uptime
    [ $((now - ${idle_since:=$now})) -ge "$FORGOTTEN" ] && ! is_newer "$LAST_START" "$FORGOTTEN"
}

# pgctld answers a start with "already running" while a server shuts down, recovers or hangs. If that server then ends, the
# pooler waits for it forever, and takes no order to rewind. After an aborted demotion, it starts none either.
repeat_start() {
    idle_since=
    echo 'The pooler does not start PostgreSQL, so the last start is repeated.'
    IS_REPEATED=yes xargs -0 -a "$LAST_START" "$SCRIPTS/pg_ctl" 7<&- || return
    # Others see the server only once it has written its file.
    for _ in $(seq 50); do has_postmaster || sleep 0.1; done
}

end_pgctld() {
    kill -TERM "$pgctld"
    sleep 5
    kill -KILL "$pgctld"
}

watch() {
    # Debian's programs on the path are Perl scripts.
    server=$(command -v postgres) && PATH=${server%/*}:$PATH
    answer=1
    until hangs; do
        ask
        answer=$?
        show_readiness
        { ! is_forgotten || repeat_start; } 7<"$LAST_START"
        (. "${0%/*}/refresh.sh")
        limit_log
    done
    echo "PostgreSQL has not answered for $HANG s, so its container ends."
    end_pgctld
}

# The pooler has waited only 15 s for PostgreSQL. A shutdown or rewind goes on for as long as it advances.
stop() {
    true >"$LAST_START"
    ! has_process pg_rewind || outlast rewind 10
    if has_postmaster; then
        server_is stopping || { kill -INT "$postmaster" && report shutdown; }
        outlast shutdown 10
    fi
    end_pgctld &
    wait "$pgctld"
}

# A pooler that has asked for a start while the server of the former container hung waits for that one.
true >>"$LAST_START"
copy_log
# As a container's first process, pgctld would reap its own children too early, and take a good `pg_rewind` or `pg_ctl` for a
# failed one. So this shell stays, and reaps orphans while it waits.
PATH=$SCRIPTS:$PATH "$@" &
pgctld=$!
trap 'stop; exit $?' TERM INT
log_errors instance watch &
[ -z "${SLOTS_DATABASE:-}" ] || log_errors slots.sh sh "$SCRIPTS/slots.sh" watch &
wait "$pgctld"
