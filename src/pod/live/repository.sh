# shellcheck shell=sh
# Serves the backup volume. Variables have the settings of pgBackRest.
RUN=/run/repository
export PGBACKREST_CONFIG=/dev/null PGBACKREST_REPO1_PATH=/backups PGBACKREST_LOCK_PATH=$RUN/lock
export PGBACKREST_LOG_LEVEL_FILE=off PGBACKREST_LOG_LEVEL_CONSOLE=warn PGBACKREST_TLS_SERVER_ADDRESS=0.0.0.0
# `::` serves both families. Link-local and loopback addresses do not count.
if grep -qsv '^fe[89ab]\|^0\{31\}1' /proc/net/if_inet6; then PGBACKREST_TLS_SERVER_ADDRESS=::; fi

# Clients can only list and read files, so the name of one tells the size and the use of the volume. See `space.sh`.
note_space() {
    space=$(stat -f -c '%S %b %f %a' /backups) && [ "$space" != "$noted" ] || return 0
    true >"$RUN/space/$space" && rm -f "$RUN/space/${noted:-none}" && noted=$space
}

# The kubelet moves this link to each new version of the certificate.
reload_certificate() {
    cd -P "${PGBACKREST_TLS_SERVER_CA_FILE%/*}/..data" || return 0
    [ "${loaded:=$PWD}" = "$PWD" ] || { kill -HUP "$server" && loaded=$PWD; }
}

trap 'exit 143' TERM INT
pgbackrest server &
server=$! noted='' loaded='' measures=''
if [ "$PGBACKREST_TLS_SERVER_PORT" = 8432 ]; then rm -rf "$RUN/space" && mkdir "$RUN/space" && measures=yes; fi
while kill -0 "$server"; do
    [ -z "$measures" ] || note_space
    reload_certificate
    sleep 10 &
    wait "$!"
done
exit 1
