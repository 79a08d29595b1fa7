# Checks if an image of PostgreSQL has everything that Multigres needs. The last words name what is missing.
fail() {
    echo "$1" >"${LAST_WORDS:-/dev/termination-log}"
    # Another attempt would end in the same way.
    exit 75
}

missing=
lacks() {
    missing="$missing${missing:+, }$1"
}

for program in initdb pg_controldata pg_ctl pg_isready pg_rewind postgres psql; do
    command -v "$program" >/dev/null || lacks "$program"
done
# initdb refuses a user without a name.
id -un >/dev/null 2>&1 || lacks "a user with id $(id -u)"
# pgctld configures every instance with this locale.
case $(locale -a 2>/dev/null) in
*en_US.[Uu][Tt][Ff]*8*) ;;
*) lacks 'locale en_US.UTF-8' ;;
esac
[ -z "$missing" ] || fail "it lacks $missing"
said=$(pgbackrest version 2>&1) || fail "pgBackRest does not run in it: $said"
echo "$said"
