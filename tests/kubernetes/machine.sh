#!/bin/sh
# The first process of a machine of workers.py, in new namespaces: when it is killed, all of the machine is gone but its folder.
#
#   machine.sh FOLDER NUMBER FOLDER-OF-CONTAINERD FOLDER-OF-KUBELET HIERARCHY=CGROUP...
set -eu
folder=$1 number=$2
PATH=$3:$4:$PATH
shift 4
[ $$ -eq 1 ] || { echo "machine.sh: only workers.py starts this" >&2; exit 2; }

# The cgroups that were made for it become the roots of its own.
if [ -z "${MACHINE_HAS_CGROUPS-}" ]; then
    for pair in "$@"; do
        echo 0 >"${pair#*=}/cgroup.procs"
    done
    MACHINE_HAS_CGROUPS=1 exec unshare --cgroup "$0" "$folder" "$number" "$folder" "$folder" "$@"
fi
for pair in "$@"; do
    hierarchy=${pair%%=*}
    umount "/sys/fs/cgroup/$hierarchy"
    case $hierarchy in
    unified) mount -t cgroup2 cgroup2 /sys/fs/cgroup/unified ;;
    systemd) mount -t cgroup -o none,name=systemd cgroup /sys/fs/cgroup/systemd ;;
    *) mount -t cgroup -o "$hierarchy" cgroup "/sys/fs/cgroup/$hierarchy" ;;
    esac
done

# Settings of the kernel that a kubelet changes would be those of the real machine: it gets plain files in their place.
for settings in /proc/sys/vm /proc/sys/kernel; do
    mount --bind -o ro $settings $settings
done
mount -t tmpfs tmpfs /run
for setting in vm/overcommit_memory vm/panic_on_oom kernel/panic kernel/panic_on_oops kernel/keys/root_maxkeys kernel/keys/root_maxbytes; do
    echo 0 >"/run/${setting##*/}"
    mount --bind "/run/${setting##*/}" /proc/sys/$setting
done
mount -t tmpfs tmpfs /var/lib
mkdir /var/lib/kubelet
mount --bind "$folder/kubelet" /var/lib/kubelet
mount --bind "$folder/log" /var/log
mount --make-rshared /
hostname "w$number"

until ip link show eth0 >/dev/null 2>&1; do sleep 0.1; done
ip link set lo up
ip address add "10.200.$number.2/24" dev eth0
ip link set eth0 up
ip route add default via "10.200.$number.1"
echo 1 >/proc/sys/net/ipv4/ip_forward

containerd --config "$folder/containerd.toml" &
until ctr --address "$folder/containerd.sock" version >/dev/null 2>&1; do sleep 0.2; done
kubelet --config "$folder/kubelet.json" --kubeconfig "$KUBECONFIG" --node-ip "10.200.$number.2" --housekeeping-interval 60s \
    --node-labels "topology.kubernetes.io/zone=$(cat "$folder/zone")" &
kube-proxy --config "$folder/../proxy.json" &
wait
