# shellcheck shell=sh
# Has PostgreSQL present a certificate that was renewed, and then runs the rest of the command.
# $1: the directory of the certificate, in which the kubelet moves the link `..data` to each new version.
# $2: the file that notes the version that was seen last.
version=$(readlink "$1/..data")
[ "$version" = "$(cat "$2" 2>/dev/null)" ] || { pg_ctl reload -s 2>/dev/null && echo "$version" >"$2"; }
shift 2
exec "$@"
