# shellcheck shell=sh
# The checks of a rehearsal.
# shellcheck source=/dev/null
. "$TESTS/backups/job.sh"
# This name could be taken for several words, or for settings of a connection.
export PGDATABASE="port=1 o'dd"
pg_checksums --enable --no-sync >&2

# Rehearses after the statements $1.
rehearse() {
    "$REAL/pg_ctl" status >&2 || "$REAL/pg_ctl" start --log=server.log >&2
    "$REAL/psql" -Xq --dbname=postgres --command="create database \"$PGDATABASE\"" 2>/dev/null
    "$REAL/psql" -Xq --command="$1"
    rm -f "$STATE"/*.done
    skip recover
    echo checked >"$STATE/result"
    job '{"rehearse": ""}' | sed 's/\(does not load\|violated\).*/\1/'
}

rehearse 'create extension pg_trgm; create table words as select md5(i::text) from generate_series(1, 99) i;
    create index sorted on words (md5)'
#> 0 checked
rehearse "update pg_index set indoption = '3' where indexrelid = 'sorted'::regclass"
#> 75 check the data: btree index "port=1 o'dd.public.sorted": item order invariant violated
rehearse "update pg_proc set probin = '\$libdir/o''ld' where proname = 'show_trgm'"
#> 75 load the libraries: database "port=1 o'dd" needs library $libdir/o'ld, which does not load
rehearse "drop extension pg_trgm; create role app; alter role app set session_preload_libraries = auto_explain, 'Gone'"
#> 75 load the libraries: database "port=1 o'dd" needs library Gone, which does not load
