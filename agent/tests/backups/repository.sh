# shellcheck shell=sh
# Prepares the repository of `pgbackrest.sh`, and enters the root of the container.
cd "$ROOT" || exit
mkdir -p repo multigres/bin
ln -s "$TESTS/backups/pgbackrest.sh" multigres/bin/pgbackrest
touch fault state backups asked

# Adds the backup $1 of the job $2, whose last segment is $3.
backup() {
    echo "$1 ${2:-other} ${3:-2}" >>backups
    mkdir -p "repo/backup/multigres/$1"
    echo manifest >"repo/backup/multigres/$1/backup.manifest"
    echo abc >"repo/backup/multigres/$1/file"
}

# Sets variables of the index.
state() {
    echo "$*" >>state
}

# Makes each call whose arguments match the pattern $1 run the commands $2 first.
fault() {
    printf 'case $* in %s) %s ;; esac\n' "$1" "$2" >>fault
}

# Prints the commands that have changed something since the last call.
asked() {
    echo "[$(paste -s -d , asked)]"
    : >asked
}
