# shellcheck shell=sh
# Calls the agent as the operator does. It is lent to a container of an earlier release, which has neither its volumes nor its
# settings.
# shellcheck source=/dev/null
. "$TESTS/backups/repository.sh"
rm -r agent run etc
unset MULTIGRES_AGENT
ln -s "$BUILT" multigres-agent-1
noted 'Database system identifier' 7
export PLACE="$ROOT/data/tasks/place"

call() {
    printf %s "$1" | base64 -w 0 | "$ROOT/multigres-agent-1" call
}

# Begins the work $2 as the attempt $1.
begin() {
    call "{\"Start\": [{\"place\": \"place\", \"id\": \"$1\"}, $2]}"
}

look() {
    call "{\"Look\": {\"place\": \"place\", \"id\": \"$1\"}}"
}

has_ended() {
    [ ! -e "/proc/$1" ] || grep -qs '^State:.Z' "/proc/$1/status"
}

# Does the work $1 to its end, and leaves the answer in a file. A file of WAL becomes its timeline and its number, as in 1/255.
work() {
    begin a "$1" >answer
    while grep -q '^{"Ok":{"Running"' answer; do
        sleep 0.05
        look a >answer
    done
    sed -i -E 's|\{"timeline":(\w+),"segment":(\w+)\}|\1/\2|g; s|\{"segment":(\w+),"timeline":(\w+)\}|\2/\1|g' answer
}

# Prints each value of the fields with these names.
field() {
    for name; do
        grep -oE "\"$name\":(\"[^\"]*\"|\[[][0-9/,nul]*\]|\{[^{}]*\}|\w+)" answer | cut -d : -f 2- | tr -d '"'
    done
}
