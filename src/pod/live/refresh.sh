# shellcheck shell=sh
# Passes changed Secrets on to the programs that read them only when they start. `instance.sh` reads this file in each round, so
# it starts no program unless something has changed.
#
# $POSTGRES_PASSWORD_FILE has the superuser's password. $SERVER_CERTIFICATE, $BACKUP_CERTIFICATE and $BUCKET_KEYS are optional
# directories of Secrets, in which the kubelet moves the link `..data` to each new version.
umask 077

# True if the first line of the file $1 is $2.
says() {
    [ -e "$1" ] && IFS= read -r said <"$1" && [ "$said" = "$2" ]
}

# Gives the superusers of a primary the $password of the Secret. No standby can log in until then, so this waits for none.
reset_password() {
    [ ! -e "$PGDATA/standby.signal" ] && server_is ready || return 0
    said=$(PGPASSWORD=$password PGCONNECT_TIMEOUT=3 psql -Xwq -h localhost -p "$PORT" -U "$POOLER_ROLE" -d postgres -c '\q' 2>&1)
    [ "${said#*password authentication failed}" != "$said" ] || return 0
    printf '%s\n' "$password" "$password" "$password" "$password" | timeout 10 psql -Xwq -h "$SOCKETS" -p "$PORT" -U "$POOLER_ROLE" \
        -d postgres -c 'set synchronous_commit = local; set password_encryption = "scram-sha-256"' -c '\password postgres' \
        -c "\\password $POOLER_ROLE" && echo 'The superuser has the password of the Secret.'
}

# Lets a standby log in to its primary. libpq reads the file for each connection.
refresh_password() {
    IFS= read -r password <"$POSTGRES_PASSWORD_FILE"
    [ -s "$PASSWORDS" ] && ! says "$PASSWORDS" "*:*:*:*:$password" || return 0
    password=$(tr -d '\r\n' <"$POSTGRES_PASSWORD_FILE") && ! says "$PASSWORDS" "*:*:*:*:$password" || return 0
    [ ! -e "${PASSWORD_RESET:-/var/run/secrets/password-reset/key}" ] || reset_password
    # PostgreSQL logs each refused login, so there is at most one in ten seconds.
    period=$(($(date +%s) / 10))
    ! says "$PASSWORDS.refused" "$period" || return 0
    printf '*:*:*:*:%s\n' "$password" >"$PASSWORDS.new"
    # PostgreSQL gets a changed password some time before or after the mounted file. A standby gets it with the WAL.
    if said=$(PGPASSFILE=$PASSWORDS.new PGCONNECT_TIMEOUT=3 psql -Xwq -h localhost -p "$PORT" -U postgres -c '\q' 2>&1); then
        mv "$PASSWORDS.new" "$PASSWORDS"
        rm -f "$PASSWORDS.refused" "$PASSWORDS.wrong"
    elif [ "${said#*password authentication failed}" != "$said" ]; then
        echo "$period" >"$PASSWORDS.refused"
        # This tells the operator that the pod was started with a wrong password.
        [ "$password" != "$(cut -d : -f 5- "$PASSWORDS")" ] || true >"$PASSWORDS.wrong"
    fi
    rm -f "$PASSWORDS.new"
}

# Only built-in commands get the keys.
refresh_keys() {
    cd -P "$BUCKET_KEYS/..data" || return
    id='' secret='' token='' before='' after=''
    [ ! -e AWS_SESSION_TOKEN ] || read -r token <AWS_SESSION_TOKEN
    read -r id <AWS_ACCESS_KEY_ID
    read -r secret <AWS_SECRET_ACCESS_KEY
    [ -n "$id" ] && [ -n "$secret" ] && [ -e "$BACKUP_SETTINGS" ] || return
    while IFS= read -r line || [ -n "$line" ]; do
        before=$before$line$NEWLINE
        case $line in
        repo1-s3-key=*) line="repo1-s3-key=$id${NEWLINE}repo1-s3-key-secret=$secret${token:+${NEWLINE}repo1-s3-token=$token}" ;;
        repo1-s3-key-secret=* | repo1-s3-token=*) continue ;;
        esac
        after=$after$line$NEWLINE
    done <"$BACKUP_SETTINGS"
    [ "$after" != "$before" ] || return
    printf %s "$after" >"$BACKUP_SETTINGS.new" && mv "$BACKUP_SETTINGS.new" "$BACKUP_SETTINGS" &&
        echo 'pgBackRest uses the changed keys of its bucket.'
}

reload_pgbackrest() {
    for process in /proc/[0-9]*; do
        read -r pid _ _ _ _ session _ <"$process/stat" || continue
        # A process of the same name that leads a session of its own serves one client, until that is done.
        case $(tr '\0' ' ' <"$process/cmdline") in
        *'pgbackrest server ') [ "$pid" = "$session" ] || kill -HUP "$pid" ;;
        esac
    done 2>/dev/null # Processes may end meanwhile.
}

# Runs the further arguments if the Secret in the directory $1 has another version than the file $2 notes.
on_renewal() {
    [ -n "$1" ] && cd -P "$1/..data" && ! says "$2" "${PWD##*/}" || return 0
    seen=$2
    shift 2
    "$@" && echo "${PWD##*/}" >"$seen"
}

refresh_password
[ -z "${BUCKET_KEYS:-}" ] || refresh_keys
# A stale `postmaster.pid` may have the number of another process.
! has_postmaster || on_renewal "${SERVER_CERTIFICATE:-}" "$VOLUME/certificate-version" pg_ctl reload -s
on_renewal "${BACKUP_CERTIFICATE:-}" "$VOLUME/pgbackrest/certificate-version" reload_pgbackrest
