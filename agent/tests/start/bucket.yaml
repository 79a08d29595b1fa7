# The trial of a bucket by a new instance, and the mark that it leaves.
- name: an empty bucket passes, also with the probe of another instance, and gets a mark
  setup: &new |
    . "$TESTS/start/prelude.sh"; in_bucket; cd ..; rm -r pg_data; stub initdb :
    claim() { fact claim "{\"owner\": \"$1\", \"isNew\": true, \"awaitsData\": true}"; }
    fact trial '{"isNew": true}'; claim ns_c_1
    check() { starts check-bucket; existing bucket-checked; rm -f bucket-checked; }
  script: put "$REPOSITORY" write-test; check; marks; ls "$REPOSITORY"; ls
  prints: starts bucket-checked ns_c_1 owner write-test pg_sockets pgbackrest
- name: a bucket must be readable and writable, and allow deletions
  setup: *new
  script: WORDS=12; for denied in repo-ls repo-put repo-rm; do HOOK="[ \$command != $denied ] || deny"; check; done; marks
  prints: >-
    its bucket cannot be read: HTTP request failed with 403 (Forbidden) AccessDenied.
    its bucket cannot be written: HTTP request failed with 403 (Forbidden) AccessDenied.
    its bucket refuses deletions: HTTP request failed with 403 (Forbidden) AccessDenied. Allow
- name: without repo-put, the mark tries writing and deleting
  setup: *new
  script: |
    for denied in stanza-create/ 'repo-rm/owner*' none; do HOOK="case \$command/\$first in repo-put*) exit 48 ;; $denied) deny ;; esac"; check; done
  prints: "its bucket cannot be written: its bucket refuses deletions: HTTP starts bucket-checked"
- name: a certificate that is not trusted has its own advice
  setup: *new
  script: |
    HOOK='echo "ERROR: [095]: unable to verify certificate" >&2; exit 95' WORDS=12; check
  prints: "its bucket cannot be read: unable to verify certificate. Correct the certificate"
- name: nothing is written beside the backups of another database, and only a volume that has started may own them
  setup: *new
  script: |
    put "$REPOSITORY" archive/x; check; touch bucket-checked; check; mkdir pg_data; check; cut -d ' ' -f 1 "$ROOT/calls"
  prints: b/p has the backups of starts bucket-checked starts repo-ls
- name: the mark of another cluster holds the instance until its files are deleted
  setup: *new
  script: put "$REPOSITORY" owner/other_c_1/x/y; check; marks; rm "$REPOSITORY/owner/other_c_1/x/y"; check; marks
  prints: /p is marked as the other_c_1 starts bucket-checked ns_c_1
- name: a move is checked once, by pods with the new place
  setup: *new
  script: |
    mkdir pg_data; moves() { fact trial "{\"isNew\": false, \"movesTo\": \"$1\"}"; starts check-bucket; }
    echo 'e r b/q' >bucket-checked; moves 'e r b/p'; cat bucket-checked
    put "$REPOSITORY" backup/x; moves 'e r b/p'; rm bucket-checked; moves 'f r b/p'; moves 'e r b/p'
  prints: starts e r b/p starts starts b/p has backups already. Use
- name: under another name of its store, a shard finds its own backups, and takes no others for them
  setup: *new
  script: |
    mkdir -p pg_data/global; printf '\7\0\0\0\0\0\0\0' >pg_data/global/pg_control; put "$REPOSITORY" backup/x
    fact trial '{"isNew": false, "movesTo": "e r b/p", "mayBeSame": true}'; fact claim '{"owner": "ns_c_1", "isNew": false, "awaitsData": false}'
    export HOOK='[ $command != info ] || exec echo "[{\"repo\":[{\"status\":{\"code\":0,\"message\":\"ok\"}}],\"db\":[{\"system-id\":$SYSTEM}]}]"'
    export SYSTEM=8; starts check-bucket; SYSTEM=7; starts check-bucket
  prints: b/p has backups already. Use starts
- name: a shard without a trial asks no bucket
  setup: *new
  script: fact trial null; check; cat "$ROOT/calls"
  prints: starts
- name: of two new clusters that have both found the prefix empty, at most one keeps it
  setup: *new
  script: |
    HOOK='[ $command != stanza-create ] || { touch "$ROOT/$OWN"; until [ -e "$ROOT/$OTHER" ]; do sleep 0.01; done; }'
    contend() { OWN=$1 OTHER=$2 multigres-agent check-bucket && echo "$1_c_1" >>won; }
    touch won; claim a_c_1; contend a b & await test -e "$ROOT/a"; claim b_c_1; contend b a; wait
    [ "$(wc -l <won)" -le 1 ] && [ "$(marks)" = "$(cat won)" ] && echo alone
  prints: alone
- name: a bucket is opened with the keys of a Secret, or with the identity of the pod
  setup: *new
  script: |
    export PGBACKREST_REPO1_TYPE=s3; HOOK='env | sed -En "s/^PGBACKREST_(REPO1_S3_)?(CONFIG|KEY|TOKEN)/\2/p" | sort >"$ROOT/keys"; deny'
    unset AWS_ACCESS_KEY_ID AWS_SESSION_TOKEN AWS_WEB_IDENTITY_TOKEN_FILE
    keys() { env "$@" multigres-agent check-bucket; cat "$ROOT/keys"; }
    keys; keys AWS_WEB_IDENTITY_TOKEN_FILE=f; keys AWS_ACCESS_KEY_ID=a AWS_SECRET_ACCESS_KEY=b AWS_SESSION_TOKEN=c
  prints: CONFIG=/dev/null KEY_TYPE=auto CONFIG=/dev/null KEY_TYPE=web-id CONFIG=/dev/null KEY=a KEY_SECRET=b TOKEN=c
