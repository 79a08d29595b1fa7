#!/bin/sh
# Stands for each program that a guard calls. It notes the call, numbered among equal ones, and fails if that is $FAILING.
PATH=$REAL_PATH
call=$(printf '%s' "${0##*/} $*" | sed -z "s|$ROOT||g; s/\n/ /g; s/mark-[A-Za-z0-9]*//g; s/owner.[^ ]*//")
call="$call #$(grep -cF -- "$call #" "$ROOT/calls")"
printf '%s\n' "$call" >>"$ROOT/calls"
[ "$call" != "$FAILING" ] || exit 137
program=$(command -v "${0##*/}") || exit 127
case ${0##*/} in sh | timeout) PATH=${0%/*} ;; esac
exec "$program" "$@"
