# Sets up new mount, network and process namespaces as a separate machine, and becomes their process 1.
#
# $1 is the directory for all files of the machine, $2 its address. The host does not see these changes, and they
# disappear when process 1 ends.
set -eu
state=$1 address=$2

# /proc still belongs to the host, so this is the id that this process has there.
read -r pid rest </proc/self/stat
mount -t proc proc /proc
# A kubelet requires shared mounts, which new containers can see.
mount --make-rshared /

# Programs write to these fixed paths, and must not change the files of the host.
mount -t tmpfs -o mode=755 tmpfs /run
mount -t tmpfs -o mode=755 tmpfs /var/log
mkdir -p /run/lib/upper /run/lib/work /var/log/pods "$state/logs/pods"
mount -t overlay -o lowerdir=/var/lib,upperdir=/run/lib/upper,workdir=/run/lib/work overlay /var/lib
mount --bind "$state/logs/pods" /var/log/pods

# A kubelet sets these parameters. They are not separate for each namespace, so it gets copies.
mkdir /run/sysctl
for parameter in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops \
    kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    shadow=/run/sysctl/$(basename "$parameter")
    cat "/proc/sys/$parameter" >"$shadow"
    mount --bind "$shadow" "/proc/sys/$parameter"
done

# Every program in the namespaces can resolve the names of Services.
resolver=$(readlink -m /etc/resolv.conf)
mkdir -p "$(dirname "$resolver")"
[ -e "$resolver" ] || : >"$resolver"
mount --bind "$state/config/resolv.conf" "$resolver"

# A node needs an interface other than the loopback one. It need not be connected to anything.
ip link set lo up
ip link add node0 type veth peer name node0-peer
ip link set node0-peer up
ip address add "$address/24" dev node0
ip link set node0 up
ip route add default dev node0
echo 1 >/proc/sys/net/ipv4/ip_forward

# The link tells this process from one that has its id later.
ln -s "$state" /run/state
echo "$pid" >"$state/namespaces.pid.unfinished"
mv "$state/namespaces.pid.unfinished" "$state/namespaces.pid"
# Process 1 must reap orphaned processes.
exec catatonit -P
