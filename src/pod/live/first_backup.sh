#!/bin/sh
# Runs in place of `pgbackrest` for poolers. If one cannot create the repository of a new shard, this removes what an
# earlier attempt has left, so that the next one can.
set -efu
PATH=${PATH#"${0%/*}:"}
[ "${3:-}" = stanza-create ] || exec pgbackrest "$@"

# The pooler holds the shard's lease for backups until this script ends, or for 10 s after a signal. No command may
# outlive that, so the shell waits for the current one.
trap 'exit 143' TERM
stanza=$1 config=$2
run() { timeout -s KILL 8 pgbackrest "$stanza" "$config" "$@"; }

[ -z "${PGBACKREST_REPO1_HOST:-}" ] || run start
run stanza-create && exit
files=$(run --recurse repo-ls archive && run --recurse repo-ls backup)
# Each complete backup has a manifest, and each database that has had a primary is beyond timeline 1.
for file in $files; do
    case $file in
    */backup.manifest) exit 1 ;;
    multigres/??-*/00000001*) ;;
    multigres/??-*/*) exit 1 ;;
    esac
done
if [ -n "${PGBACKREST_REPO1_HOST:-}" ]; then
    # `repo-rm` fails on the repository of another host.
    ! run stop || run --force stanza-delete || :
    run start
    exit 1
fi
run --recurse repo-rm archive/multigres
run --recurse repo-rm backup/multigres
exit 1
