# shellcheck shell=bash
# Prints the time of the last commit in the first of these archived segments that has one.
for name; do
    pgbackrest archive-get "$name" "$PWD/$name"
    # pg_waldump fails at a record that continues in the next segment.
    time=$(pg_waldump --rmgr=Transaction "$PWD/$name" 2>/dev/null |
        sed -n 's/.*desc: COMMIT \([0-9-]*\) \([0-9:.]*\) .*/\1T\2Z/p' | tail -n 1) || true
    rm "$name"
    [[ -z $time ]] || exec echo "$time"
done
