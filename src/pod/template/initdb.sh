# shellcheck shell=sh
# Checks that initdb accepts its arguments in this image, unless the instance has data. The last words have its reason.
[ ! -f /data/pg_data/PG_VERSION ] || exit 0
trial=/data/initdb-trial
rm -rf "$trial"
said=$(initdb --no-sync --auth=reject --pgdata="$trial" "$@" 2>&1 >/dev/null) code=$?
rm -rf "$trial"
[ "$code" = 0 ] || echo "it does not support the field initdb: $(echo "$said" | head -n 1)" >/dev/termination-log
exit "$code"
