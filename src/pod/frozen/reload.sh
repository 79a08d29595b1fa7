# Has pgBackRest's server present a certificate that was renewed, and then runs the rest of the command.
# The server reads its files when it starts, and on SIGHUP.
# $1: the directory of the certificate, in which the kubelet moves the link `..data` to each new version.
# $2: the file that notes the version that was seen last.
version=$(readlink "$1/..data")
if [ "$version" != "$(cat "$2" 2>/dev/null)" ]; then
  for process in /proc/[0-9]*; do
    read -r pid _ _ _ _ session _ <"$process/stat" || continue
    # A process of the same name that leads a session of its own serves one client, until that is done.
    [ "$pid" != "$session" ] || continue
    [ "$(tr '\0' ' ' <"$process/cmdline")" != 'pgbackrest server ' ] || kill -HUP "$pid"
  done 2>/dev/null
  echo "$version" >"$2"
fi
shift 2
exec "$@"
