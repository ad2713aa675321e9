#!/bin/sh
# Installs the tools for building and checking packages and for booting machines, unless they are already installed.
set -eu

packages=""
need() { command -v "$1" >/dev/null || packages="$packages $2"; }
need debootstrap debootstrap
need systemd-nspawn systemd-container
need systemd-analyze systemd
need lintian lintian
need rpmbuild rpm
need rpmlint rpmlint
need gpg gpg
need gpg-agent gpg-agent
need gpgv gpgv
need apt-ftparchive apt-utils
need createrepo_c createrepo-c
need dnf dnf
need man man-db
need shellcheck shellcheck
need ip iproute2
need nft nftables
need pebble pebble
need ssh openssh-client
need curl curl
need podman podman
need gosu gosu
need named bind9
need unbound unbound
need dig bind9-dnsutils
need chromium chromium
need firefox-esr firefox-esr
need certutil libnss3-tools
need rclone rclone
need restic restic
need redis-server redis-server
need ansible-playbook ansible-core
need cloud-init cloud-init
[ -d /usr/lib/postgresql ] || packages="$packages postgresql"
[ -x /bin/busybox ] || packages="$packages busybox-static"
/usr/bin/python3 -c 'import grpc' 2>/dev/null || packages="$packages python3-grpcio"
/usr/bin/python3 -c 'import cryptography' 2>/dev/null || packages="$packages python3-cryptography"
/usr/bin/python3 -c 'import yaml' 2>/dev/null || packages="$packages python3-yaml"
/usr/bin/python3 -c 'import psycopg2, redis' 2>/dev/null || packages="$packages python3-psycopg2 python3-redis"

if [ -n "$packages" ]; then
    # cloud-init is only used to validate files. It must not configure this host at the next boot.
    case "$packages" in *cloud-init*) mkdir -p /etc/cloud && touch /etc/cloud/cloud-init.disabled ;; esac
    apt-get update -q
    # shellcheck disable=SC2086 # word splitting is intended
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $packages
fi
