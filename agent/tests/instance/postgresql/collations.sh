# shellcheck shell=sh
# The versions in the catalog are changed, as if another image had built the indexes.
# shellcheck source=/dev/null
. "$TESTS/instance/postgresql/prelude.sh"
echo 'pg1-user=multigres_pooler' >data/pgbackrest/pgbackrest.conf
echo '{}' >data/consensus_term.json
# The locales of the machine may have no version.
mkdir locales
cp -r /usr/lib/locale/C.utf8 locales/en_US.UTF-8
export LOCPATH="$ROOT/locales"
sql() {
    psql -XAtq -v ON_ERROR_STOP=1 -U multigres_pooler -c "$1"
}
start
sql "create collation own (provider = libc, locale = 'en_US.UTF-8'); create collation german (provider = icu, locale = 'de');
    create table words (a text collate own, b text collate german, c text collate \"C\", d int); insert into words values ('a');
    create unique index by_default on words (a); create index by_icu on words (b); create index by_bytes on words (c);
    create index by_expression on words (length(a)); create index by_number on words (d);
    create table files as select relname, relfilenode from pg_class where relname like 'by\_%'"
printf '"Collations"' | base64 | multigres-agent call >answer
echo "in use: $(grep -oE '"(libc|icu:[a-z]*)"' answer | paste -s -d ' ')"
order=$(sed 's/.*"order":\({[^}]*}\).*/\1/' answer)

# Runs the check of a start, if the indexes have the order $2.
check() {
    facts "{\"order\": $2, \"acceptsOtherOrder\": ${3:-false}}"
    code=0
    multigres-agent copy-data 2>/dev/null || code=$?
    [ $code = 76 ] && echo "$1: 76 $(sed -E 's/[0-9]+\.[0-9.]+/N/g' dev/termination-log)" || [ -n "${3-}" ] || echo "$1: 0"
}
check same "$order"
for name in libc icu:de; do
    check "$name" "{\"$name\": \"1.0\"}"
done

sql "update pg_collation set collversion = '1.0' where collname in ('own', 'german')"
check accepted '{"libc": "1.0"}' true
restart
psql -XAtqc 'select 1' 2>/dev/null || echo 'accepted: closed'
multigres-agent watch >/dev/null 2>&1 &
await test ! -e data/other-order
echo "rebuilt: $(sql 'select relname from files join pg_class using (relname) where files.relfilenode <> pg_class.relfilenode order by 1' | paste -s -d ' ')"
await psql -XAtqc "select 'open: 1'" 2>/dev/null
kill $!

sql "update pg_index set indisunique = false where indexrelid = 'by_default'::regclass"
sql "insert into words values ('a'); update pg_index set indisunique = true where indexrelid = 'by_default'::regclass;
    update pg_collation set collversion = '1.0' where collname = 'own'" 2>/dev/null
multigres-agent watch >/dev/null 2>&1 &
await test -s data/rebuilding
echo "a duplicate: $(sed 's/_ccnew//' data/rebuilding)"
psql -XAtqc "select 'beside clients: 1 ' || collversion || ' ' || (select count(*) from pg_index where not indisvalid)
    from pg_collation where collname = 'own'"
