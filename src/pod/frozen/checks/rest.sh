# shellcheck shell=sh
# Runs the rest of the command once there is a reason, or at once without Perl.
LC_ALL=C /usr/bin/perl /etc/pgctld/checks.pl rest /dev/shm/watched "$@" 2>/dev/null
exec "$@"
