#!/bin/sh
# Stands for each program that a guard calls. It notes the call, numbered among those of the program, and fails if that is $FAULT.
program=${0##*/}
call="$program #$(grep -c "^$program #" "$ROOT/faults")"
echo "$call" >>"$ROOT/faults"
[ "$call" != "$FAULT" ] || exit 137
exec "$ROOT/spied/$program" "$@"
