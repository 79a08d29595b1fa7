# The container that takes the first backup of restored data.
- name: only a repository that is known to have no backup is deleted
  setup: &setup |
    . "$TESTS/backups/job.sh"
    first() { echo done >"$STATE/result"; job "{\"backup\": $BACKUP}"; asked; }
  script: for code in 2 1 99; do again; >backups; state code=$code; first; done; grep -o -e '--annotation=[^ ]*' arguments
  prints: >-
    0 done [stanza-delete,stanza-create,00000002.history,backup] 0 done [stanza-create,00000002.history,backup]
    0 done [stanza-create,00000002.history,backup] --annotation=shard=0-inf --annotation=job_id=restore-8a3f-new
- name: each pod deletes a partial repository
  setup: *setup
  script: skip clear; state code=3; first
  prints: 0 done [stanza-delete,stanza-create,00000002.history,backup]
- name: backups without their index stay
  setup: *setup
  script: state code=3; backup 1F; >backups; first
  prints: "75 prepare the repository: the repository of the new database has other backups already []"
- name: nothing is deleted if a listing fails
  setup: *setup
  script: |
    state code=3
    for call in '*repo-ls*' '*info'; do
      for failure in 'exit 39' 'echo [; exit'; do >fault; fault "$call" "$failure"; first | cut -d : -f 1; done
    done | sort | uniq -c
  prints: 4 1 prepare the repository 4 []
- name: the backups of others stay
  setup: *setup
  script: backup 1F restore-8a3f-old; backup 2F; first
  prints: "75 make the first backup: the repository of the new database has other backups already []"
- name: the backup of an earlier request is replaced, and that of an earlier pod stays
  setup: *setup
  script: backup 1F restore-8a3f-old; first; again; first
  prints: 0 done [stanza-delete,stanza-create,00000002.history,backup] 0 done []
- name: a damaged backup is repeated
  setup: *setup
  script: |
    echo '  backup: 9F, status: invalid' >verified; first
    printf '  status: error\n  archiveId: 17-1, total valid WAL: 2\n  backup: 9F, status: valid\n' >verified; first
  prints: >-
    1 make the first backup: the backup that was made is damaged: 9F, status: invalid [stanza-create,00000002.history,backup]
    0 done [stanza-delete,stanza-create,00000002.history,backup]
- name: parameters of the shard neither hide errors nor end a check
  setup: *setup
  script: first >&2; grep -oE 'log_min_messages=\w+|statement_timeout=\w+|launch_active_jobs=\w+|log_line_prefix=%m' controlled
  prints: log_min_messages=warning statement_timeout=0 launch_active_jobs=off log_line_prefix=%m
- name: the server fits into the memory of the Job, and has room for prepared transactions
  setup: *setup
  script: |
    echo 1000 >shared_buffers; echo 5 >max_prepared_transactions
    for needs in 5/1000 6/999; do
      again; >control; >controlled; noted 'max_prepared_xacts setting' ${needs%/*}; MEMORY=$((${needs#*/} * 16384))
      first >&2; grep -oE '(shared_buffers|max_prepared_transactions)=\w+' controlled || echo none
    done
  prints: none max_prepared_transactions=6 shared_buffers=999
- name: no setting of the source reaches a session of pgBackRest
  setup: *setup
  script: |
    fault '*stanza-create|*backup' 'echo "$PGOPTIONS" | grep -oE "role=none|transaction_timeout=0" >>options'
    for version in 16 17 20; do again; >backups; echo $version | tee "$PGDATA/PG_VERSION" >>options; first >&2; done; cat options
  prints: >-
    16 role=none role=none 17 role=none transaction_timeout=0 role=none transaction_timeout=0
    20 role=none transaction_timeout=0 role=none transaction_timeout=0
- name: the locks of an earlier container stop no start
  setup: *setup
  script: |
    echo $$ | tee "$PGDATA/postmaster.pid" >data/pg_sockets/.s.PGSQL.5432.lock
    fault '*info' 'find data -name "*.pid" -o -name "*.lock" >locks; exit 1'; first >&2; wc -l <locks
  prints: "0"
