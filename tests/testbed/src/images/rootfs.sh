# Runs in the root directory of a fresh Debian: makes it what the Multigres images are based on.
set -eu

# Multigres v0.1.0 configures buckets with an option that Debian's pgBackRest does not know yet. Its warning would stand
# before the JSON that poolers read. The program keeps the name by which it is looked for.
cat >/usr/local/bin/pgbackrest <<'SH'
#!/bin/bash
config=/data/pgbackrest/pgbackrest.conf
if grep -qs '^repo1-symlink=' "$config"; then sed -i '/^repo1-symlink=/d' "$config"; fi
exec -a pgbackrest /usr/bin/pgbackrest "$@"
SH
chmod 755 /usr/local/bin/pgbackrest

# The official images of PostgreSQL have no cluster, whose settings Debian's `psql` would use.
rm -rf /etc/postgresql/*
rm -rf /var/cache/* /var/lib/apt/* /var/lib/dpkg/info/* /var/log/* /usr/share/doc/* /usr/share/man/* /usr/share/locale/*
