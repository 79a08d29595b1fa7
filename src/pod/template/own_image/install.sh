# Copies pgctld and pgBackRest to the volume /multigres, for a container of another image. The libraries of that image may
# be older, so pgBackRest brings its own, and the loader that fits them.
set -eu
bin=/multigres/bin lib=/multigres/lib

# Another attempt would end in the same way.
lacks() {
    echo "it lacks $1" >"${LAST_WORDS:-/dev/termination-log}"
    exit 75
}

# An interrupted container may have left a part.
rm -rf "$bin" "$lib"
mkdir "$bin" "$lib"

program=$(command -v pgctld) || lacks pgctld
cp "$program" "$bin/pgctld"

# A script of that name may come first on the path. Only a program has libraries.
program=
for directory in $(echo "$PATH" | tr : ' '); do
    if ldd "$directory/pgbackrest" >"$lib/list" 2>&1; then
        program=$directory/pgbackrest
        break
    fi
done
[ -n "$program" ] || lacks pgBackRest
cp "$program" "$lib/pgbackrest"
sed -n 's|^[^/]*\(/[^ ]*\) (.*|\1|p' "$lib/list" | while read -r library; do
    cp "$library" "$lib"
    case $library in
    */ld-*) ln -s "${library##*/}" "$lib/ld.so" ;;
    esac
done

# The official images of PostgreSQL know no certificate authority, which a bucket needs.
authorities=/etc/ssl/certs/ca-certificates.crt
[ ! -f "$authorities" ] || cp "$authorities" "$lib"

cat >"$bin/pgbackrest" <<'SH'
#!/bin/sh
[ -e /etc/ssl/certs/ca-certificates.crt ] || export SSL_CERT_FILE=/multigres/lib/ca-certificates.crt
exec /multigres/lib/ld.so --argv0 /multigres/bin/pgbackrest --library-path /multigres/lib /multigres/lib/pgbackrest "$@"
SH
chmod 755 "$bin/pgbackrest"

cat >/multigres/run <<'SH'
# Runs a command that finds pgctld, pgBackRest and PostgreSQL. Debian has scripts that are named like the programs of
# PostgreSQL, so the directory of the server comes before the path.
server=$(command -v postgres) || for server in /usr/lib/postgresql/*/bin/postgres; do :; done
export PATH="/multigres/bin:${server%/*}:$PATH" LANG="${LANG:-en_US.UTF-8}"
exec "$@"
SH
