# The restore of a backup, and the replay of its WAL. Unless a case says otherwise, that ends at the beginning of segment 4.
- name: a replay must reach the newest segment of any timeline
  setup: &setup |
    . "$TESTS/backups/job.sh"
    backup 1F; backup 2F; backup 2F_3I; state newest=000000010000000000000004
    drill() { again; skip check; job '"drill"'; }
    restore() { again; skip rename forget adopt; job "{\"data\": [$1, $(adoption)]}"; }
    log() { printf '14:03:00.000 UTC [40] %s\n' "$@" >logs; }
  script: |
    printf '1\t0/4000000\twhy\n\n2\t1/50000A0\twhy\n' >"$PGDATA/pg_wal/00000003.history"
    for newest in 2:4 2:5 1:9 2:6 4:5; do state newest=0000000${newest%:*}000000010000000${newest#*:}; drill; done
  prints: >-
    0 backup newest 0 backup newest 0 backup newest
    1 restore the backup: WAL is missing from 1/50000A0 on, although there is a later segment, 000000020000000100000006
    1 restore the backup: WAL is missing from 1/50000A0 on, although there is a later segment, 000000040000000100000005
- name: a replay must get past the last segment of each backup
  setup: *setup
  script: backup 4F other 4; drill
  prints: "1 restore the backup: WAL is missing from 0/4000000 on, although there is a later segment, 000000010000000000000004"
- name: a backup is passed over only if it is known to be missing
  setup: *setup
  script: |
    drill; asked; rm repo/backup/multigres/2F/backup.manifest; drill; restore '{"name": "a"}'; asked
    rm repo/backup/multigres/1F/backup.manifest; drill; fault '*.manifest' 'exit 39'; drill; asked
  prints: >-
    0 backup newest [restore] 0 backup 1F 0 backup 1F [restore 1F,restore 1F]
    1 restore the backup: all backups are missing in the repository
    1 restore the backup: the manifest of backup 1F cannot be checked: pgBackRest has ended with code 39 []
- name: a restore point is sought in each backup, the newest first
  setup: *setup
  script: |
    touch exits; log 'FATAL:  recovery ended before configured recovery target was reached'
    fault '*--set=2F\ *' 'rm exits; >logs'; restore '{"name": "a"}'; asked
  prints: 0 backup 2F [restore 2F_3I,restore 2F]
- name: the next pod begins again if the WAL cannot be listed
  setup: *setup
  script: '>backups; state code=99 newest=; drill; asked; rm "$PGDATA/postmaster.pid"; job \"drill\" >&2; asked'
  prints: "1 restore the backup: the WAL in the repository cannot be listed [restore] [restore]"
- name: a restore fails if PostgreSQL exits during the recovery
  setup: *setup
  script: |
    touch exits; refused='FATAL:  the database system is not accepting connections'
    log 'LOG:  last completed transaction was at log time 14:00' 'FATAL:  recovery ended before configured recovery target was reached' "$refused"
    restore '{"lsn": "0/1"}'
    log 'FATAL:  could not locate required checkpoint record'; restore '{"lsn": "0/1"}'
    log "$refused"; restore '{"lsn": "0/1"}'
  prints: >-
    1 restore the backup: the WAL in the repository ends at 14:00, before the target
    1 restore the backup: could not locate required checkpoint record
    1 restore the backup: PostgreSQL has exited without an error message
- name: promoted data does not count if WAL was not read
  setup: *setup
  script: |
    log 'P00  ERROR: [039]: 403'; drill; restore '{"time": "t"}'
    log 'LOG:  incorrect resource manager data checksum in record at 0/4000000'; drill
  prints: >-
    1 restore the backup: WAL cannot be fetched: 403 1 restore the backup: WAL cannot be fetched: 403
    1 restore the backup: WAL is damaged: incorrect resource manager data checksum in record at 0/4000000
- name: the name of a restore point is not taken for an error
  setup: *setup
  script: |
    touch exits
    for name in 'invalid rows' 'an ERROR: [1]'; do
      log "LOG:  starting point-in-time recovery to \"$name\"" 'FATAL:  no file'; restore '{"name": "a"}'
    done
  prints: "1 restore the backup: no file 1 restore the backup: no file"
- name: a repository that may be repaired gets another attempt
  setup: *setup
  script: |
    # The messages are those of pgBackRest 2.55.
    fault '*restore' 'cp said data/restore/multigres-restore.log; exit 75'
    printf '%s\n' 'P00   WARN: repo1: [FileOpenError] unable to load info file:' '    FileOpenError: [13] Permission denied' \
      '    HINT: has a stanza-create been performed?' 'P00  ERROR: [075]: no backup set found to restore' >said
    restore '"end"'
    echo "P00  ERROR: [075]: unable to find backup set with stop time less than 't'" >said; restore '{"time": "t"}'
  prints: >-
    1 restore the backup: no backup set found to restore ([13] Permission denied)
    75 restore the backup: unable to find backup set with stop time less than 't'
- name: a wrong key is named
  setup: *setup
  script: state code=99 message=CryptoError; drill | cut -d , -f 1; asked
  prints: "1 restore the backup: the encryption key is wrong or missing []"
- name: the password is in no statement, and no function of the source runs
  setup: *setup
  script: |
    stub on_query 'echo "$PGDATABASE: $1" >>sent; echo "$PGOPTIONS" | cut -d " " -f 2,4 >>options'
    skip recover rename forget; job "{\"data\": [\"end\", $(adoption)]}"
    grep -c 's %s' sent; grep -o "password 'SCRAM-SHA-256" sent; grep work_mem sent; sort -u options
  prints: "0 0 password 'SCRAM-SHA-256 orders: alter role postgres set work_mem = 777 search_path=pg_catalog,pg_temp role=none"
- name: the processes that a replay leaves behind are reaped
  setup: *setup
  script: |
    skip check; settings '{"part": "drill", "walProcesses": 1}'
    sh -c 'sleep 0.1 & echo "test ! -e /proc/$!" >replays; exec multigres-agent restore' >&2; cat dev/termination-log
  prints: backup newest
