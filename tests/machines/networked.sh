#!/bin/bash
# networked.sh TREE NETWORKED: creates NETWORKED, the tree for the tests of the private network, from TREE of machine.sh. It has
# podman, two firewalls, and databases with their clients. Of their services, only sshd starts at boot.
set -eu
tree=$1 networked=$2
packages="openssh-server podman runc iptables nftables conntrack wireguard-tools wireguard-go ufw firewalld
  postgresql redis-server python3-psycopg2 python3-redis"

inside() { chroot "$networked" env DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@" >&2; }

rm -rf "$networked"
cp -a "$tree/." "$networked"
echo force-unsafe-io >"$networked/etc/dpkg/dpkg.cfg.d/fast"
printf '#!/bin/sh\nexit 101\n' >"$networked/usr/sbin/policy-rc.d"
chmod 755 "$networked/usr/sbin/policy-rc.d"
mkdir -p "$networked/etc/postgresql-common/createcluster.d"
echo 'create_main_cluster = false' >"$networked/etc/postgresql-common/createcluster.d/none.conf"
inside apt-get update -q
# shellcheck disable=SC2086 # word splitting is intended
inside apt-get install -y -q --no-install-recommends $packages
inside apt-get clean
inside systemctl disable -q firewalld postgresql redis-server
inside systemctl mask -q podman-auto-update.service podman-restart.service
inside systemctl enable -q podman.socket
rm "$networked/usr/sbin/policy-rc.d"
