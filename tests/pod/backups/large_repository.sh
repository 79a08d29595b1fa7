# shellcheck shell=bash
# Tests the script $SCRIPT of surveys with a repository that has more backups and directories than one survey lists.
set -eEu
trap 'echo "line $LINENO: $BASH_COMMAND"; cat output' ERR
pg_controldata() { echo Database system identifier: 7; }
pgbackrest() {
    local path=${*: -1}
    echo "$path" >>calls
    case $path in
    info) printf '"archive":{"start":"000000010000000400000001"},"label":"%s",' {1..5}F ;;
    *.manifest) [[ ! -e $path ]] || echo . ;;
    *) echo "{\".\":{}$(find "$path" -mindepth 1 -maxdepth 1 -type d -printf ',"%f":{}' -o -printf ',"%f":{"size":%s,"time":%Ts}')}" ;;
    esac
}
export -f pg_controldata pgbackrest
wal=archive/multigres/17-1/000000010000000
mkdir -p start && cd start
mkdir -p data/pgbackrest pg_wal/archive_status backup/multigres/{1..5}F "$wal"{0..6}
echo repo1-path=/a >data/pgbackrest/pgbackrest.conf
echo | tee archive/multigres/archive.info backup/multigres/{1..5}F/{backup.manifest,file} >/dev/null
for path in "$wal"?; do printf "$path/${path##*/}%08X\\n" {0..255}; done | xargs touch
sed -e 's/IN_TURN=[0-9]*/IN_TURN=1/g' -e 's/-P 4/-P 1/' <<<"${SCRIPT//\/data/data}" >script

survey() { : >calls && PGDATA=. bash script "${history:-00000001.history}" "$@" >output 2>&1; }
has() { [[ $(grep -c "$2" "${3:-output}" || true) == "$1" ]]; }
again() { cd .. && rm -rf copy && cp -a start copy && cd copy; }
lose() { rm "$wal$1"/*10; }
whole='^archived 000000010000000000000000 0000000100000006000000FF$'

survey
has 1 'coverage restore'
again && survey
has 1 "$whole"
has 5 '^stored .F 1$'
has 2 "$wal" calls
has 2 manifest calls
has 0 coverage

# Each gets its turn, one loss reveals all, and a late segment counts at once.
again && lose 5 && lose 1 && survey && survey
has 3 ^archived
touch "${wal}1/000000010000000100000010" && survey
has 2 ^archived

# Deletions rely on no memory.
again && rm backup/multigres/3F/file && survey expiry
has 1 '^stored 3F 0$'
for purpose in expiry restore; do
    again && lose 4 && survey "$purpose"
    has 2 ^archived
done

# Nothing is remembered of what was deleted, expired, moved or created again, or from another timeline.
again && rm -r backup/multigres/3F && survey
has 1 '^manifest 3F missing$'
again && rm -r "${wal}2" && lose 3 && lose 0 && survey
has 4 ^archived
again && lose 2 && echo repo1-path=/b >data/pgbackrest/pgbackrest.conf && survey
has 2 ^archived
again && lose 2 && touch -d yesterday archive/multigres/archive.info && survey
has 2 ^archived
again && lose 2 && touch pg_wal/00000002.history && history=00000002.history survey
has 2 ^archived
again && rm "$wal"?/* && survey
has 0 ^archived

# The retention waits for no old WAL, which does not count until it is listed.
again && rm .listed && survey expiry
has 1 'coverage partial'
has 1 '^archived 000000010000000400000000 '
survey
has 1 "$whole"
