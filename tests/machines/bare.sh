#!/bin/bash
# bare.sh TREE BARE: creates BARE, the tree of a newly rented machine, from TREE of machine.sh. It has sshd and sudo. The packages
# that pryvd installs are in a repository in the tree, because test machines have no Internet access.
# With the third argument docker, it also has docker with the containerd image store. That needs Debian 13 or later.
set -eu
tree=$1 bare=$2 engine=${3:-}
offered="restic btrfs-progs rsync podman catatonit runc iptables nftables conntrack wireguard-tools wireguard-go nginx-light libnginx-mod-stream-js lego gdnsd curl openssl ca-certificates git uidmap slirp4netns"
grep -q bookworm "$tree/etc/os-release" || offered="$offered aardvark-dns"

inside() { unshare --pid --fork --mount-proc --root "$bare" env DEBIAN_FRONTEND=noninteractive "$@" >&2; }

rm -rf "$bare"
cp -a "$tree/." "$bare"
echo 'APT::Install-Recommends "false";' >"$bare/etc/apt/apt.conf.d/90small"
# The tree uses the host's mirror. If that is a snapshot, it also needs the host's setting for old package lists.
apt-config dump Acquire::Check-Valid-Until >"$bare/etc/apt/apt.conf.d/90mirror"
echo force-unsafe-io >"$bare/etc/dpkg/dpkg.cfg.d/fast"
printf '#!/bin/sh\nexit 101\n' >"$bare/usr/sbin/policy-rc.d"
chmod 755 "$bare/usr/sbin/policy-rc.d"
inside apt-get update -q
inside apt-get install -y -q openssh-server sudo
if [ "$engine" = docker ]; then
  inside apt-get install -y -q docker.io docker-cli
  echo '{"features": {"containerd-snapshotter": true}}' | install -D -m 644 /dev/stdin "$bare/etc/docker/daemon.json"
fi
inside apt-get purge -y -q restic rsync
inside apt-get clean
# shellcheck disable=SC2086 # word splitting is intended
inside apt-get install -y -q --download-only $offered
rm "$bare/etc/apt/apt.conf.d/90small"

# wireguard-tools recommends a kernel. This empty package stands in for it, so that a test can check that it is not installed.
kernel=$(mktemp -d)
mkdir -m 755 "$kernel/DEBIAN"
cat >"$kernel/DEBIAN/control" <<'CONTROL'
Package: linux-image-unwanted
Version: 1
Architecture: all
Maintainer: The pryvd authors <maintainers@pryvd.invalid>
Provides: wireguard-modules (= 1.0.0)
Description: stands in for a kernel
CONTROL
dpkg-deb --build "$kernel" "$bare/var/cache/apt/archives/linux-image-unwanted.deb" >&2
rm -r "$kernel"

mkdir -p "$bare/srv/packages"
cd "$bare/srv/packages"
for file in "$bare"/var/cache/apt/archives/*.deb; do
  name=$(basename "$file" | tr -d %)
  mv "$file" "$name"
  dpkg-deb -f "$name"
  printf 'Filename: ./%s\nSize: %s\nSHA256: %s\n\n' "$name" "$(stat -c %s "$name")" "$(sha256sum <"$name" | cut -d' ' -f1)"
done >Packages
echo 'deb [trusted=yes] file:/srv/packages ./' >"$bare/etc/apt/sources.list"
rm -rf "$bare/usr/sbin/policy-rc.d" "$bare"/var/lib/apt/lists/* "$bare"/var/cache/apt/*.bin
