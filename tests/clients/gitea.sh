#!/bin/sh
# Runs Gitea in a directory: gitea.sh DIR start PROGRAM | add TITLE | titles | stop
# `start` needs the keys of a connection Secret as environment variables, and nothing else about the database.
set -eu
cd "$1"

api() {
    path=$1
    shift
    curl --silent --show-error --fail --unix-socket socket --user ann:only-a-test-1 \
        --header 'Content-Type: application/json' "$@" "http://localhost/api/v1$path"
}

case $2 in
start)
    cat >app.ini <<INI
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[database]
DB_TYPE = postgres
HOST = ${host:?}:${port:?}
NAME = ${database:?}
USER = ${username:?}
PASSWD = ${password:?}
SSL_MODE = ${sslmode:?}
[server]
PROTOCOL = http+unix
HTTP_ADDR = $PWD/socket
DISABLE_SSH = true
OFFLINE_MODE = true
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
INI
    export HOME="$PWD" GITEA_WORK_DIR="$PWD"
    set -- "$3" --config "$PWD/app.ini"
    "$@" migrate
    [ -e installed ] || "$@" admin user create --admin --username ann --password only-a-test-1 --email ann@example.invalid
    "$@" web >web.log 2>&1 &
    echo $! >pid
    api /version --retry 60 --retry-delay 1 --retry-all-errors
    [ -e installed ] || api /user/repos --data '{"name": "notes"}' >installed
    ;;
add) api /repos/ann/notes/issues --data "{\"title\": \"$3\"}" ;;
titles) api /repos/ann/notes/issues | grep -o '"title":"[^"]*' | cut -d '"' -f 4 | sort -u ;;
stop) kill -KILL "$(cat pid)" ;;
esac
