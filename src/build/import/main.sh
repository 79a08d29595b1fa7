# shellcheck shell=sh
# Imports a database. $1 is the task of `planner/src/import.rs`. A pod may end at any line: the next one continues from the
# record.

mkdir -p "$STATE"
: >"$STATE/result"
record
read_source
# The source may be fenced, so a cutover never gives up on its target.
until stage=$(recorded stage); do
    [ "$1" = cutover ] || exit 1
    sleep 2
done
# shellcheck disable=SC2034 # The other parts of the script use it.
slot=$(recorded slot)
former=$(recorded from)
is_same=$(line "select :'request'::pg_catalog.jsonb = nullif(:'former', '')::pg_catalog.jsonb" |
    at_target --set=request="$REQUEST" --set=former="$former")

case $1/$stage/$is_same in
*/Imported/* | */Abandoned/* | copy/Copied/t) ;;
*/Finishing/*) run 'remove the subscription' complete ;;
release/*) run 'release the source' release ;;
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
    if [ "$METHOD" = Dump ]; then
        began=$(date +%s)
        run 'dump the source' dump
        run 'restore the dump' restore
        run 'collect statistics' copied Copied "The copy took $(($(date +%s) - began)) s."
    else
        run 'dump the schema' dump --schema-only
        run 'restore the schema' restore
        run 'subscribe' subscribe
        run 'follow the source' follow
    fi
    ;;
esac
