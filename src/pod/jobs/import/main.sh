# shellcheck shell=sh
# Imports a database. $1 is the task of `planner/src/import.rs`. A pod may end at any line: the next one continues from the
# record.

mkdir -p "$STATE"
: >"$STATE/result"
rm -f "$STATE/errors"
record
read_source
if [ -n "${IS_DELETED:-}" ]; then
    run 'release the source' forsake
    exit
fi
# The source may be fenced, so a cutover never gives up on its target.
until stage=$(recorded stage); do
    [ "$1" = cutover ] || exit 1
    sleep 2
done
# shellcheck disable=SC2034 # The other parts of the script use them.
{
    slot=$(recorded slot)
    version=$(recorded version)
    keeps_rights=$(recorded keepsRights)
}
: "${keeps_rights:=false}"
former=$(recorded from)
is_same=$(line "select :'request'::pg_catalog.jsonb = nullif(:'former', '')::pg_catalog.jsonb" |
    at_target --set=former="$former")

case $1/$stage/$is_same in
*/Imported/* | */Abandoned/* | copy/Copied/t) ;;
*/Finishing/*) run 'remove the subscription' complete ;;
release/*)
    run 'release the source' release
    run 'leave the copy usable' abandon
    ;;
cutover/Following/t | cutover/CuttingOver/t)
    run 'begin the cutover' cut_over
    run 'remove the subscription' complete
    ;;
cutover/*) fail 'the copy does not follow the source' ;;
copy/Syncing/t | copy/Following/t) run 'follow the source' follow ;;
copy/CuttingOver/t)
    note '"stage": "Following"'
    run 'follow the source' follow
    ;;
copy/*)
    run 'release the source' release
    run 'check the source' check
    run 'prepare the database' prepare
    run 'dump the schema' dump --schema-only
    run 'restore the schema' restore
    run 'rehearse' rehearse
    if [ "$METHOD" = Dump ]; then
        copy_dump
    else
        run 'subscribe' subscribe
        run 'follow the source' follow
    fi
    ;;
esac
