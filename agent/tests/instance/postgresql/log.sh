# shellcheck shell=sh
# Runs a server in its container, and prints the log of the container, which must equal that on its volume.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
echo "log_line_prefix = '%m [%p] it''s %q%u@%d '" >etc/pgctld/postgresql.conf
multigres-agent instance sh -c 'pg_ctl start -s && touch started && exec sleep 600' >container 2>&1 &
await test -e started

psql -Xq -f "$TESTS/instance/postgresql/statements.sql" >/dev/null 2>&1
{
    printf "do \$\$ declare word text := 'hunter2'; begin /* "
    head -c 2000000 /dev/zero | tr '\0' x
    printf ' password '
    head -c 2000000 /dev/zero | tr '\0' x
    printf " */ raise 'long'; perform 'hunter2'; end \$\$;\nselect the_end;\n"
} | psql -Xq 2>/dev/null
await grep -q 'select the_end' data/postgresql.log
sed -n 's/^postgresql://p' container | cmp - data/postgresql.log || echo 'hunter2: the two logs differ'
cat container
