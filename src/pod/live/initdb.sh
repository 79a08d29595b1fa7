#!/bin/sh
# Runs in place of `initdb`, which dies of a bus error if its node has huge pages that its container may not use.
PATH=${PATH#"${0%/*}:"}
# Version 15 takes no parameters.
case $(initdb --help) in *--set*) set -- "$@" --set=huge_pages=off ;; esac
exec initdb "$@"
