# shellcheck shell=sh
# Runs the pooler with the role $0, unless its data may lack it. Without data, its shard is new, and gets the role.
if [ -e "$PGDATA/has_pooler_role" ] || [ ! -e "$PGDATA/multigres/MULTIGRES_INITIALIZED" ]; then
  export CONNPOOL_ADMIN_USER="$0"
fi
exec "$@"
