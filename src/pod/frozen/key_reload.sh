# shellcheck shell=sh
# Gives pgBackRest changed keys of its bucket, and then runs the rest of the command. Only built-in commands get the keys.
# $1: the directory of the Secret, in which the kubelet moves the link `..data` to each new version.
# $2: the configuration of pgBackRest, which the pooler writes only when it starts.
(
  cd -P "$1/..data" || exit
  id='' secret='' token='' before='' after='' end='
'
  read -r token <AWS_SESSION_TOKEN
  read -r id <AWS_ACCESS_KEY_ID
  read -r secret <AWS_SECRET_ACCESS_KEY
  [ -n "$id" ] && [ -n "$secret" ] || exit
  while IFS= read -r line || [ -n "$line" ]; do
    before=$before$line$end
    case $line in
    repo1-s3-key=*) after="${after}repo1-s3-key=$id${end}repo1-s3-key-secret=$secret$end${token:+repo1-s3-token=$token$end}" ;;
    repo1-s3-key-secret=* | repo1-s3-token=*) ;;
    *) after=$after$line$end ;;
    esac
  done <"$2"
  [ "$after" != "$before" ] || exit
  umask 077
  printf %s "$after" >"$2.new" && mv "$2.new" "$2" && echo 'pgBackRest uses the changed keys of its bucket.'
) 2>/dev/null
shift 2
exec "$@"
