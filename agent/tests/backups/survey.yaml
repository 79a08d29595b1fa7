# The listing of a repository, and of the WAL of its primary.
- name: it tells the place, the backups and the WAL
  setup: &setup |
    . "$TESTS/backups/call.sh"
    survey() { work "{\"Survey\": [${TIMELINE:-1}, \"${1:-InTurn}\"]}"; }
    WAL=repo/archive/multigres/17-1; mkdir -p $WAL/0000000100000000; touch $WAL/../archive.info
    echo >$WAL/0000000100000000/000000010000000000000002-ab.zst; backup 1F; backup 2F; backup 2F_3I
  script: |
    printf 'repo1-%s\n' s3-bucket=b s3-region=r s3-endpoint=e path=/p >data/pgbackrest/pgbackrest.conf
    printf '1\t0/40000A0\tno target\n' | tee $WAL/00000002.history >"$PGDATA/pg_wal/00000002.history"
    touch $WAL/0000000100000000/000000010000000000000003-ab.zst.pgbackrest.tmp
    for name in 3.done 4.ready 5.ready; do touch "$PGDATA/pg_wal/archive_status/00000001000000000000000$name"; done
    TIMELINE=2; survey; field bucket region endpoint path system ancestors archived kept queued label room is_partial proves_restore
  prints: b r e /p 7 {1:67109024} [[1/2,1/2],[2/null,2/null]] [[1/3,1/3]] [[1/4,1/5]] 1F 2F 2F_3I null false true
- name: it tells the space of a volume
  setup: *setup
  script: |
    echo repo1-type=posix >data/pgbackrest/pgbackrest.conf; touch 'repo/10 9 6 5'
    export PGBACKREST_REPO1_HOST=server BACKUP_VOLUME=fast; survey; field volume room archived_bytes
  prints: fast 50 1
- name: it tells which backups lack their manifest or bytes
  setup: *setup
  script: rm repo/backup/multigres/2F/backup.manifest; echo >repo/backup/multigres/2F_3I/file; survey; field has_manifest bytes
  prints: true false true 4 4 1
- name: it uses the key that the Secret has now
  setup: *setup
  script: |
    export PGBACKREST_REPO1_CIPHER_PASS=old; mkdir var/run/secrets/encryption; printf 'new\n' >var/run/secrets/encryption/key
    fault '*' 'printf %s "$PGBACKREST_REPO1_CIPHER_PASS" | tr "\n" + >>keys; echo >>keys'; survey; grep -o 'new+\|old' keys | sort -u
  prints: new+
- name: no backup counts as found or as lost if a program fails
  setup: *setup
  script: |
    for call in '*info' '*archive/multigres' '*backup/multigres' '*17-1' '*00000000' '*/2F'; do
      for failure in 'exit 39' 'echo {}; kill -KILL $$' 'echo unexpected; exit' 'echo "{\".\":{}"; exit' exit; do
        >fault; fault "$call" "$failure"; survey; grep -o '"contents":{"[A-Za-z]*' answer
      done
    done | uniq -c
    >fault; stub pg_controldata 'exit 1'; survey; field Failed | cut -d : -f 1
  prints: '30 "contents":{"Err cannot read the control file'
- name: a large repository is listed in turns, and forgotten when it changes
  setup: *setup
  script: |
    # Of 18 backups and 36 directories, the second survey skips backup 26F and the directories 1 to 3.
    rm -r repo/backup $WAL/*; >backups; for label in $(seq 10 27); do backup ${label}F; done; state start=3
    name() { printf 00000001%08X "$1"; }
    for number in $(seq 0 35); do
      at=$(name $number); mkdir $WAL/$at; printf "$WAL/$at/$at%08X\n" $(seq 0 255)
    done | xargs touch
    lose() { for number; do echo $WAL/$(name $number)/$(name $number)00000010; done | tee -a lost | xargs rm; }
    runs() { survey "$@"; field archived | tr -cd '[' | cut -c 2- | wc -L; }
    again() { echo "$1:"; xargs -r touch <lost; >lost; cp remembered "$PLACE/.listed.json"; }
    >lost; survey Expiry; field is_partial archived
    rm "$PLACE/.listed.json"; survey; field is_partial archived; cp "$PLACE/.listed.json" remembered

    again turns; lose 2; runs; field proves_restore; runs
    again reveals; lose 5 1; runs
    again late; lose 5; survey; xargs touch <lost; runs
    again deletions; lose 3; runs Expiry; cp remembered "$PLACE/.listed.json"; runs Restore
    again bytes; >repo/backup/multigres/26F/file; survey Expiry; field bytes | grep -c 0; echo abc >repo/backup/multigres/26F/file
    again deleted; mv repo/backup/multigres/26F .; survey; field has_manifest | grep -c false; mv 26F repo/backup/multigres
    again expired; mv $WAL/$(name 2) .; lose 3 0; runs; mv $(name 2) $WAL
    again timeline; lose 2; touch "$PGDATA/pg_wal/00000002.history"; (TIMELINE=2; runs)
    again moved; lose 2; echo repo1-path=/b >data/pgbackrest/pgbackrest.conf; runs; rm data/pgbackrest/pgbackrest.conf
    again created; lose 2; touch -d yesterday $WAL/../archive.info; runs
  prints: >-
    true [[1/768,1/9215]] false [[1/0,1/9215]] turns: 1 false 2 reveals: 3 late: 1 deletions: 2 2 bytes: 1 deleted: 1 expired: 4
    timeline: 2 moved: 2 created: 2
