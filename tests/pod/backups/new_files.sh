# shellcheck shell=bash
# Tests that the script $SCRIPT of backups spares `verify` only if each new file of an incremental backup is sound.
set -eu
pgbackrest() {
    case $* in
    *backup) echo 'new backup label = 1F_2I' ;;
    repo-get*) cat "${2#*1F_2I/}" ;;
    *verify) echo 'backup: 1F_2I, status: invalid' ;;
    esac
}
export -f pgbackrest
sum() { printf %s "$1" | sha1sum | cut -c -40; }
for damaged in nothing bundle/1 c.pgbi 'd e.zst' backup.manifest.copy; do
    rm -rf parts && mkdir -p bundle
    printf bba >bundle/1 && printf c >c.pgbi && printf d >'d e.zst'
    tee backup.manifest >backup.manifest.copy <<MANIFEST
option-compress-type="zst"
[target:file]
a={"bni":1,"bno":2,"checksum":"$(sum a)","size":1,"timestamp":1}
b={"bni":1,"checksum":"0","rck":"$(sum bb)","repo-size":2,"size":9,"timestamp":1}
c={"bi":1,"bim":1,"checksum":"0","rck":"$(sum c)","size":1,"timestamp":1}
d e={"checksum":"0","checksum-page-error":[1,[3,4]],"rck":"$(sum d)","size":1,"timestamp":1}
empty={"size":0,"timestamp":1}
old={"checksum":"0","reference":"1F","size":1,"timestamp":1}

backrest-checksum="0"
MANIFEST
    printf bbx >"$damaged"
    if PGDATA=. bash -c "$SCRIPT" backup job false; then [[ $damaged == nothing ]]; else [[ $damaged != nothing ]]; fi
done
