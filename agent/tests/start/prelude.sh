# shellcheck shell=sh
# Adds a repository to the container, and the helpers of the cases in this directory.
export REPOSITORY="$ROOT/repository" HOOK='' DURING='' ME="\"$POD\""
mkdir -p "$REPOSITORY" "$ROOT/facts"
touch "$ROOT/calls"
cp "$TESTS/start/pgbackrest.sh" "$ROOT/stubs/pgbackrest"
chmod +x "$ROOT/stubs/pgbackrest"

# Sets the fact $1 to the JSON in $2.
fact() {
    echo "\"$1\": $2," >"$ROOT/facts/$1"
    facts "{$(cat "$ROOT"/facts/*) \"database\": \"postgres\"}"
}

# Prints the name of the segment with timeline $1 and number $2.
name() {
    printf %08X "$1" $(($2 / 256)) $(($2 % 256))
}

# Archives the input as the file $1.
push() {
    mkdir -p "$ROOT/pushed"
    cat >"$ROOT/pushed/$1"
    HOOK='' PGBACKREST_STANZA=multigres pgbackrest archive-push "$ROOT/pushed/$1" >/dev/null 2>&1
    : >"$ROOT/calls"
}

# Creates empty files in the directory $1. The further arguments are their paths.
put() (
    cd "$1" && shift && for file; do mkdir -p "$(dirname "$file")" && touch "$file"; done
)

# Prints those of the files that exist.
existing() {
    for file; do [ ! -e "$file" ] || echo "${file##*/}"; done
}

# Runs an init container. Prints `starts`, or else so many of its last words as $WORDS says.
starts() {
    rm -f "$ROOT/dev/termination-log"
    if multigres-agent "${1:-copy-data}" >&2; then echo starts; else cut -d ' ' -f "-${WORDS:-5}" "$ROOT/dev/termination-log" | tr -d ,; fi
}

# Runs `copy-data` until it fails, begins a new database, or waits for a backup.
tries() {
    multigres-agent copy-data >&2 &
    until [ -n "$(existing "$ROOT/data/of-a-new-shard" "$ROOT/data/awaited-a-backup" "$ROOT/dev/termination-log")" ]; do sleep 0.01; done
    kill $!
    wait $!
}

# Gives the container the variables of a bucket, whose prefix is the repository.
in_bucket() {
    export PGBACKREST_REPO1_S3_ENDPOINT=e PGBACKREST_REPO1_S3_REGION=r PGBACKREST_REPO1_S3_BUCKET=b PGBACKREST_REPO1_PATH=/p
}

# Prints the marks, or the entries of the mark $1 without their random suffixes.
marks() {
    find "$REPOSITORY/owner/${1-}" -type f -printf '%P\n' | sed "s|/.*||; ${1:+s/-[^-]*\$//}" | LC_ALL=C sort -u
}

# Lists the possible faults in `$ROOT/faults`: each file of the container, and from now on each call of a stub. $FAULT is the one
# that happens: the file cannot be read, or the call is killed.
spy() {
    (cd "$ROOT" && find data etc -type f) >"$ROOT/faults"
    case $FAULT in data/* | etc/*) ln -sf "${FAULT##*/}" "$ROOT/loop" && mv "$ROOT/loop" "$ROOT/$FAULT" ;; esac
    mkdir "$ROOT/spied"
    for program in "$ROOT"/stubs/*; do
        mv "$program" "$ROOT/spied"
        ln -s "$TESTS/start/spy.sh" "$program"
    done
}
