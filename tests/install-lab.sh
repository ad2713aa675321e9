#!/bin/sh
# Installs the tools that tests/EndToEnd/Faults uses to inject network, disk and clock faults, unless they are already installed.
set -eu

packages=""
command -v ip >/dev/null || packages="$packages iproute2"
command -v nft >/dev/null || packages="$packages nftables"
command -v wg >/dev/null || packages="$packages wireguard-tools"
command -v wireguard-go >/dev/null || packages="$packages wireguard-go"
command -v conntrack >/dev/null || packages="$packages conntrack"
[ -d /usr/lib/python3/dist-packages/redis ] || packages="$packages python3-redis"
[ -d /usr/lib/python3/dist-packages/psycopg2 ] || packages="$packages python3-psycopg2"
command -v gcc >/dev/null || packages="$packages gcc libc6-dev"
command -v python3 >/dev/null || packages="$packages python3"
command -v mkfs.ext4 >/dev/null || packages="$packages e2fsprogs"
command -v mkfs.btrfs >/dev/null || packages="$packages btrfs-progs"
command -v mkfs.xfs >/dev/null || packages="$packages xfsprogs"
command -v mount >/dev/null || packages="$packages mount"
command -v faketime >/dev/null || packages="$packages faketime libfaketime"
command -v sqlite3 >/dev/null || packages="$packages sqlite3"
command -v strace >/dev/null || packages="$packages strace"
command -v gosu >/dev/null || packages="$packages gosu"
[ -e /usr/share/i18n/locales/en_US ] || packages="$packages locales"
command -v fio >/dev/null || packages="$packages fio"
[ -d /usr/lib/python3/dist-packages/pymongo ] || packages="$packages python3-pymongo"
command -v git >/dev/null || packages="$packages git"
command -v newuidmap >/dev/null || packages="$packages uidmap"
command -v slirp4netns >/dev/null || packages="$packages slirp4netns"
command -v dd >/dev/null || packages="$packages coreutils"

if [ -n "$packages" ]; then
    apt-get update -q
    # shellcheck disable=SC2086 # word splitting is intended
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $packages
fi
