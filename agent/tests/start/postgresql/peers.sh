# shellcheck shell=sh
# shellcheck source=prelude.sh
. "$TESTS/start/postgresql/prelude.sh"
up
sql "create schema multigres; create table multigres.heartbeat (ts int8); alter role postgres password 'a:b'"
down
touch standby.signal

# The peer is a copy of this standby. Both lack a segment.
mkdir "$ROOT/peer"
cp -a . "$ROOT/peer/data"
up -D "$ROOT/peer/data" -o "-k $ROOT/peer"
fact voters "[\"$ROOT/peer\"]"
echo | push "$(name 1 9)"

# Tries to start after the peer has got the method $2 for logins.
beside() {
    echo "local all all $2" >"$ROOT/peer/data/pg_hba.conf"
    pg_ctl restart -s -l "$ROOT/log" -D "$ROOT/peer/data"
    touch ../awaited-peers
    : >"$ROOT/calls"
    result=$(starts copy-data)
    [ "$result" != starts ] || [ ! -s "$ROOT/calls" ] || result='starts, after a look at the archive'
    echo "$1: $result"
}

# The data is left as it is, because the archive lacks its last segment.
export HOOK="[ \$command != archive-get ] || exit 1"
beside 'a standby' trust
touch "$ROOT/peer/copied"
beside 'a new copy' trust
echo '*:*:*:*:old' >../pgbackrest/pgbackrest.pgpass
beside 'a wrong password' scram-sha-256
printf '%s\n' '*:*:*:*:a\:b' >../pgbackrest/pgbackrest.pgpass
beside 'the right password' scram-sha-256
beside 'rules that keep clients out' reject
