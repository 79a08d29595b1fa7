# A bucket is opened with the keys of a Secret, or with the identity of the pod, as poolers do it.
if [ -n "${AWS_ACCESS_KEY_ID:-}" ]; then
    export PGBACKREST_REPO1_S3_KEY="$AWS_ACCESS_KEY_ID" PGBACKREST_REPO1_S3_KEY_SECRET="$AWS_SECRET_ACCESS_KEY"
    [ -z "${AWS_SESSION_TOKEN:-}" ] || export PGBACKREST_REPO1_S3_TOKEN="$AWS_SESSION_TOKEN"
elif [ "${PGBACKREST_REPO1_TYPE:-}" = s3 ]; then
    export PGBACKREST_REPO1_S3_KEY_TYPE="${AWS_WEB_IDENTITY_TOKEN_FILE:+web-id}"
    [ -n "$PGBACKREST_REPO1_S3_KEY_TYPE" ] || export PGBACKREST_REPO1_S3_KEY_TYPE=auto
fi
