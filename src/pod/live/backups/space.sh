# shellcheck shell=sh
# Prints the size of a block of the backup volume, and its total, free and available blocks. See `repository.sh`.
space() {
    [ -n "${PGBACKREST_REPO1_HOST:-}" ] || exec timeout -s KILL "$1" stat -f -c "%S %b %f %a" /backups
    timeout -s KILL "$1" pgbackrest --config=/dev/null --repo1-path=/run/repository/space repo-ls | grep -m 1 -x "[0-9 ]*"
}
