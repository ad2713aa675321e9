#!/bin/sh
# docker.sh FOLDER: unpacks the docker engine from Debian's packages into FOLDER, unless it is already there. Only the packages
# that dockerd depends on are installed.
set -eu
if ! command -v iptables >/dev/null || ! ldconfig -p | grep -q libdevmapper.so; then
  apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends iptables libdevmapper1.02.1
fi
[ ! -x "$1/dockerd" ] || exit 0
mkdir -p "$1"
unpacked=$(mktemp -d)
trap 'rm -rf "$unpacked"' EXIT
(cd "$unpacked" && apt-get download -q docker.io containerd runc tini && for package in *.deb; do dpkg-deb -x "$package" .; done)
mv "$unpacked"/usr/bin/* "$1"
# Move dockerd last, because its presence marks the folder as complete.
mv "$unpacked"/usr/sbin/* "$1"
