# shellcheck shell=sh
# Checks if an image of PostgreSQL has pgctld, whose path is $1, and pgBackRest. The last words name what is missing.
for program in "$1" pgbackrest; do
    if ! command -v "$program" >/dev/null; then
        echo "it lacks $program, which the image in databases.images.pgctld can bring" >"${LAST_WORDS:-/dev/termination-log}"
        exit 75
    fi
done
