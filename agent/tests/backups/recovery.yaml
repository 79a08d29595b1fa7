# A shard that comes back from its own repository. Its replay ends at the beginning of segment 4.
- name: an empty repository is reported by both containers
  setup: &setup |
    . "$TESTS/backups/job.sh"
    newest() { state newest=$(printf 00000001%016X $1); }
    recover() {
      again; skip rename forget adopt
      job "{\"recover\": {\"adoption\": $(adoption a a $REQUEST), \"acceptedGap\": ${GAP:-null}, \"mayGrow\": ${GROWS:-true}}}"
    }
    resume() { job "{\"resume\": {\"backup\": $BACKUP, \"mayGrow\": true}}"; }
    VOLUME=$(($(stat -f -c '%b * %S' data)))
    backup 1F restore-8a3f-first; backup 2F; newest 4
  script: rm -r repo/backup; mkdir repo/owner; recover; resume; asked
  prints: 0 the repository is empty 0 the repository is empty []
- name: a repository that cannot be read is not empty
  setup: *setup
  script: |
    >backups; recover | cut -d . -f 1
    for failure in 'exit 39' 'echo {; exit' exit; do >fault; fault '*repo-ls' "$failure"; recover | cut -d : -f 1; done; ls "$STATE" | grep -c empty
  prints: >-
    1 look for backups: the repository has files, but no backup can be read
    1 look for backups 1 look for backups 1 look for backups 0
- name: a bucket is not read before its mark is known
  setup: *setup
  script: export PGBACKREST_REPO1_TYPE=s3; recover; asked
  prints: "1 read the mark: the mark of this cluster is not known yet []"
- name: it asks for a volume that has room for its backup
  setup: *setup
  script: |
    size=$(((VOLUME + 4) / 5 * 4)); state size=$size; recover | sed "s/$((size * 3 / 2))/HALF_MORE/"
    state size=$((size - 4)); recover; state size=$size; GROWS=false; recover
  prints: "1 look for backups: the volume is too small, and grows to HALF_MORE bytes needs-bytes=HALF_MORE 0 backup newest 0 backup newest"
- name: a full volume is no gap, and grows if it may
  setup: *setup
  script: |
    newest 6; echo 'could not write: No space left on device' >logs
    recover | sed "s/$((VOLUME * 3 / 2))/HALF_MORE/"; GROWS=false; recover
  prints: "1 the volume is too small, and grows to HALF_MORE bytes needs-bytes=HALF_MORE 1 the volume is full. Ask for more storage, or raise growUpTo"
- name: it ends at a gap only in the last batch or on request
  setup: *setup
  script: |
    gap() { newest $1; recover | grep -oE '^[01]|commits are lost|acceptGapAt.*'; }
    gap 4; gap 12; gap 13
    GAP='"0/4000000"'; gap 99; GAP='"0/3000000"'; gap 99; GAP=
    # Something else than a missing segment has ended the replay, or nothing is known.
    for code in 0 39; do >fault; fault '*archive-get*' "exit $code"; gap 8; done
    >fault; backup 3F other 6; gap 8
  prints: >-
    0 0 commits are lost 1 acceptGapAt: 0/4000000 0 commits are lost 1 acceptGapAt: 0/4000000
    1 acceptGapAt: 0/4000000 1 acceptGapAt: 0/4000000 1 acceptGapAt: 0/4000000
- name: only a damaged backup is passed over
  setup: *setup
  script: for code in 26 55 39; do >fault; fault '*default\ restore' "exit $code"; recover; done
  prints: "0 backup 1F 0 backup 1F 39 restore the backup: pgBackRest has ended with code 39"
- name: it returns only the result of its own request
  setup: *setup
  script: |
    ask() { REQUEST=$1; rm -f controlled; recover | cut -c 1; test ! -e controlled || echo started; }
    ask '"first"'; ask '"same"'
    echo other >"$PGDATA/restore_request"; ask null; ask '"same"'; ask '"first"'; ask '"other"'
  prints: 0 started 1 0 started 1 1 0 started
- name: its backup removes nothing but itself
  setup: *setup
  script: |
    recover >&2; asked >&2; echo '  backup: 9F, status: invalid' >verified; resume; asked
    rm verified; resume; asked; grep -o 'job_id=[^ ]*' arguments
  prints: >-
    1 make the first backup: the backup that was made is damaged: 9F, status: invalid [00000002.history,backup,expire 9F]
    0 backup newest [00000002.history,backup] job_id=restore-8a3f-new-00000002.history
