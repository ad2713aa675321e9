#!/bin/bash
# kernel.sh TREE KERNEL: creates KERNEL, the tree of the virtual machine, from a Debian 13 TREE of machine.sh. It has Debian's kernel,
# AppArmor, podman and needrestart, all with their default settings.
set -eu
tree=$1 kernel=$2
packages="linux-image-cloud-amd64 linux-sysctl-defaults initramfs-tools zstd udev apparmor openssh-server nftables iptables conntrack
  wireguard-tools wireguard-go podman crun aardvark-dns catatonit btrfs-progs systemd-cryptsetup cryptsetup-bin e2fsprogs busybox-static
  needrestart"

inside() { unshare --pid --fork --mount-proc --root "$kernel" env -i PATH=/usr/sbin:/usr/bin DEBIAN_FRONTEND=noninteractive "$@" >&2; }
put() { install -D -m "$1" /dev/stdin "$kernel$2"; }

rm -rf "$kernel"
cp -a "$tree/." "$kernel"
printf '#!/bin/sh\nexit 101\n' | put 755 /usr/sbin/policy-rc.d
# A small initial RAM disk is faster to build and to unpack.
printf 'MODULES=list\nFSTYPE=ext4\n' | put 644 /etc/initramfs-tools/conf.d/small
printf 'virtio_pci\nvirtio_blk\next4\n' | put 644 /usr/share/initramfs-tools/modules.d/virtual
inside apt-get update -q
# shellcheck disable=SC2086 # word splitting is intended
inside apt-get install -y -q --no-install-recommends -o Dpkg::Options::=--force-unsafe-io $packages
inside apt-get clean
inside systemctl enable -q podman.socket
rm -r "$kernel/usr/sbin/policy-rc.d" "$kernel"/var/lib/apt/lists/*
: >"$kernel/etc/resolv.conf"
