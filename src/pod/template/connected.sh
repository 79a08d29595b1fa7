# shellcheck shell=sh
# Succeeds if the pod has a TCP connection on one of these ports, which are hexadecimal and separated by `|`.
connected() { grep -qsE "^ *[0-9]+: [0-9A-F]+:($1) [0-9A-F:]+ 01 " /proc/net/tcp /proc/net/tcp6; }
