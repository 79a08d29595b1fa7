# A backup of a running instance.
- name: it ends with the list of all backups, and is taken once
  setup: &setup |
    . "$TESTS/backups/call.sh"
    take() { work "{\"Backup\": {\"job\": \"j\", \"creates\": ${1:-false}, \"options\": [\"--type=incr\"]}}"; field label Failed; asked; }
  script: backup 1F; take; take; grep -o -e --type=incr arguments
  prints: 1F 9F [backup] 1F 9F [] --type=incr
- name: a new repository gets the histories
  setup: *setup
  script: touch "$PGDATA/pg_wal/00000002.history"; take true
  prints: 9F [stanza-create,00000002.history,backup]
- name: one that cannot be read again is withdrawn
  setup: *setup
  script: |
    echo '  backup: 9F, status: invalid' >verified; take
    backup 1F; printf '  backup: %s\n' '9F, status: valid' '1F, status: invalid' >verified; take
    >verified; take
  prints: >-
    backup 9F cannot be read again: 9F, status: invalid [backup,annotate 9F]
    backup 9F cannot be read again: 1F, status: invalid [expire 9F] backup 9F cannot be read again: [expire 9F]
- name: one whose check has failed neither counts nor is removed
  setup: *setup
  script: fault '*verify' 'exit 39'; take
  prints: pgBackRest has ended with code 39 [backup]
- name: it is repeated only for the first checkpoint of a primary
  setup: *setup
  script: |
    fault '*backup' 'read -r code <codes && sed -i 1d codes && echo "ERROR: [0$code]: code $code" >&2 && exit $code'
    for codes in '58 58' 39 58; do printf '%s\n' $codes >codes; take; done
  prints: code 58 [] code 39 [] 9F [backup]
- name: an incremental one spares verify only if each new file is sound
  setup: *setup
  script: |
    backup 1F_2I j; fault '*verify' 'echo verify >>asked'; sum() { printf %s "$1" | sha1sum | cut -c -40; }
    for damaged in nothing bundle/1 c.pgbi 'd e.zst' backup.manifest.copy; do (
    cd repo/backup/multigres/1F_2I; mkdir -p bundle; printf bba >bundle/1; printf c >c.pgbi; printf d >'d e.zst'
    tee backup.manifest >backup.manifest.copy <<END
    option-compress-type="zst"
    [target:file]
    a={"bni":1,"bno":2,"checksum":"$(sum a)","size":1,"timestamp":1}
    b={"bni":1,"checksum":"0","rck":"$(sum bb)","repo-size":2,"size":9,"timestamp":1}
    c={"bi":1,"bim":1,"checksum":"0","rck":"$(sum c)","size":1,"timestamp":1}
    d e={"checksum":"0","checksum-page-error":[1,[3,4]],"rck":"$(sum d)","size":1,"timestamp":1}
    empty={"size":0,"timestamp":1}
    old={"checksum":"0","reference":"1F","size":1,"timestamp":1}

    backrest-checksum="0"
    END
    printf bbx >"$damaged"
    ); take | tail -n 1; done
  prints: "[] [verify] [verify] [verify] [verify]"
