# shellcheck shell=sh
# Runs the rest of the command once there is a reason, or at once without Perl. $1: the socket that the watchdog hides.
LC_ALL=C /usr/bin/perl /etc/pgctld/checks.pl rest "$@" 2>/dev/null
shift
exec "$@"
