# shellcheck shell=sh
# Keeps a gateway running until its last session has ended.
# $1: its ports. $2: seconds until its Service sends no more clients. $3: further seconds at most.
sleep "$2"
waited=0
while [ "$waited" -lt "$3" ] && connected "$1"; do
  sleep 1
  waited=$((waited + 1))
done
