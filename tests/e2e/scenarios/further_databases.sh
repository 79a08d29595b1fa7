# shellcheck shell=sh
# Each URI must reach its own database and its row, and nothing else. $1: the host of a gateway. $2: a statement to run first.
gateway=$1 statement=$2
shift 2
export PGCONNECT_TIMEOUT=10

refuses() {
    if said=$(psql -Xw "$1" -c 'listen news' 2>&1) || [ "${said#*"$2"}" = "$said" ]; then
        echo "${1##*@} does not refuse the role of $own as expected: $said" >&2
        exit 1
    fi
}

for previous; do :; done
for uri; do
    own=${uri##*/}
    # The last column counts the databases that admit the role, apart from two empty ones for that of the main database.
    found=$(psql -XAtqw "$uri" -c "$statement" -c "select name, (select count(*) from pg_database
        where datallowconn and has_database_privilege(session_user, oid, 'connect')
        and (name <> 'web-shop' or datname not in ('postgres', 'template1'))) from notes")
    [ "$found" = "$own|1" ] || { echo "$own answers: $found" >&2 && exit 1; }
    refuses "${uri%/*}/${previous##*/}" 'permission denied for database'
    if [ "$own" = web-shop ]; then
        psql -Xw "${uri%@*}@$gateway/$own" -c 'select name from notes' || exit 1
    else
        refuses "${uri%@*}@$gateway/$own" 'password authentication failed'
    fi
    previous=$uri
done
