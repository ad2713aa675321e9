#!/bin/sh
# docker.sh FOLDER: unpacks the docker engine from Debian's packages into FOLDER, without installing it. Does nothing if it is
# already there.
set -eu
[ ! -x "$1/dockerd" ] || exit 0
mkdir -p "$1"
unpacked=$(mktemp -d)
trap 'rm -rf "$unpacked"' EXIT
(cd "$unpacked" && apt-get download -q docker.io containerd runc tini && for package in *.deb; do dpkg-deb -x "$package" .; done)
mv "$unpacked"/usr/bin/* "$1"
# Move dockerd last, because its presence marks the folder as complete.
mv "$unpacked"/usr/sbin/* "$1"
