#!/bin/bash
# proxy.sh TREE PROXY: creates PROXY from TREE of machine.sh. PROXY/nginx and PROXY/lego run those programs of the tree on the host.
set -eu
tree=$1 proxy=$2

inside() { chroot "$proxy" env DEBIAN_FRONTEND=noninteractive LC_ALL=C "$@" >&2; }

rm -rf "$proxy"
cp -a "$tree/." "$proxy"
echo force-unsafe-io >"$proxy/etc/dpkg/dpkg.cfg.d/fast"
printf '#!/bin/sh\nexit 101\n' >"$proxy/usr/sbin/policy-rc.d"
chmod 755 "$proxy/usr/sbin/policy-rc.d"
# The tree uses the host's mirror. If that is a snapshot, it also needs the host's setting for old package lists.
apt-config dump Acquire::Check-Valid-Until >"$proxy/etc/apt/apt.conf.d/90mirror"
inside apt-get update -q
inside apt-get install -y -q --no-install-recommends nginx lego
inside apt-get clean

# The programs need the tree's libraries, which are newer than those of the host.
libraries=$proxy/usr/lib/$(uname -m)-linux-gnu
loader=$(echo "$libraries"/ld-linux-*.so.*)
for program in usr/sbin/nginx usr/bin/lego; do
  printf '#!/bin/sh\nexec "%s" --library-path "%s" "%s" "$@"\n' "$loader" "$libraries" "$proxy/$program" >"$proxy/${program##*/}"
  chmod 755 "$proxy/${program##*/}"
done
