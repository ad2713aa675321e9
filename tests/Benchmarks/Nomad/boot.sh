#!/bin/sh
# boot.sh PARENT_MOUNT_NAMESPACE ROOT CONTROLLERS...: PID 1 of a node. It mounts the node's file systems and then reaps orphans.
set -eu
[ "$(readlink /proc/self/ns/mnt)" != "$1" ] || { echo "boot.sh must run in its own mount namespace" >&2; exit 1; }
root=$2
shift 2

hostname "$(basename "$root")"
ip link set lo up
mount --bind "$root" "$root"
cd "$root"
mount --bind -o ro /usr usr
mount -t proc proc proc
mount -t sysfs sysfs sys
mount -t tmpfs tmpfs dev
mkdir dev/shm dev/net
cp -a /dev/null /dev/zero /dev/random /dev/urandom dev/
cp -a /dev/net/tun dev/net/
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin

mount -t tmpfs tmpfs sys/fs/cgroup
for controllers in "$@"; do
  folder=sys/fs/cgroup/${controllers:-unified}
  mkdir "$folder"
  if [ -n "$controllers" ]; then
    mount -t cgroup -o "$controllers" cgroup "$folder"
  else
    mount -t cgroup2 cgroup2 "$folder"
  fi
done

pivot_root . old
cd /
umount -l /old
: >/run/booted
exec env --ignore-signal=CHLD sleep infinity
