#!/bin/sh
# Installs the third-party programs that tests use, unless they are already installed:
# - gRPC clients, a YAML 1.1 parser, dig, promtool, collectd, sshd and chromium, to test the daemon's interfaces and the dashboard;
# - redis-server, PostgreSQL, pgbouncer, MariaDB, LMDB, LevelDB, nginx and gdnsd, which run as components;
# - unbound and BIND, which resolve and delegate a name;
# - dnf, rpmbuild and createrepo_c, for the security updates of Red Hat systems;
# - rsyslog, which receives the collected logs;
# - podman for containers, restic for backups, and rsync for the imports in the manual.
set -eu

node_client="$(cd "$(dirname "$0")" && pwd)/Pryvd.Tests/Outside/node"

packages=""
/usr/bin/python3 -c 'import grpc' 2>/dev/null || packages="$packages python3-grpcio"
/usr/bin/python3 -c 'import yaml' 2>/dev/null || packages="$packages python3-yaml"
command -v redis-server >/dev/null || packages="$packages redis-server"
[ -d /usr/lib/postgresql ] || packages="$packages postgresql"
[ -x /usr/sbin/pgbouncer ] || packages="$packages pgbouncer"
[ -x /usr/sbin/mariadbd ] || packages="$packages mariadb-server"
[ -d /usr/lib/python3/dist-packages/lmdb ] || packages="$packages python3-lmdb"
[ -d /usr/lib/python3/dist-packages/plyvel ] || packages="$packages python3-plyvel"
command -v nginx >/dev/null || [ -x /usr/sbin/nginx ] || packages="$packages nginx-light"
[ -e /usr/lib/nginx/modules/ngx_stream_js_module.so ] || packages="$packages libnginx-mod-stream-js"
command -v dig >/dev/null || packages="$packages bind9-dnsutils"
command -v sshd >/dev/null || [ -x /usr/sbin/sshd ] || packages="$packages openssh-server"
command -v podman >/dev/null || packages="$packages podman"
[ -x /usr/lib/podman/netavark ] || packages="$packages netavark"
command -v iptables >/dev/null || packages="$packages iptables"
[ -x /usr/lib/podman/aardvark-dns ] || packages="$packages aardvark-dns"
command -v curl >/dev/null || packages="$packages curl"
command -v openssl >/dev/null || packages="$packages openssl"
command -v runc >/dev/null || packages="$packages runc"
[ -x /bin/busybox ] && ! ldd /bin/busybox >/dev/null 2>&1 || packages="$packages busybox-static"
command -v dnf >/dev/null || packages="$packages dnf"
command -v rpmbuild >/dev/null || packages="$packages rpm"
command -v createrepo_c >/dev/null || packages="$packages createrepo-c"
command -v restic >/dev/null || packages="$packages restic"
[ -x /usr/sbin/rsyslogd ] || packages="$packages rsyslog"
command -v rsync >/dev/null || packages="$packages rsync"
command -v mkfs.btrfs >/dev/null || packages="$packages btrfs-progs"
command -v mkfs.xfs >/dev/null || packages="$packages xfsprogs"
command -v chromium >/dev/null || packages="$packages chromium"
[ -x /usr/sbin/collectd ] || packages="$packages collectd-core"
[ -x /usr/sbin/gdnsd ] || packages="$packages gdnsd"
[ -x /usr/sbin/unbound ] || packages="$packages unbound"
[ -x /usr/sbin/named ] || packages="$packages bind9"
command -v npm >/dev/null || packages="$packages nodejs npm"

if [ -n "$packages" ]; then
    apt-get update -q
    # shellcheck disable=SC2086 # word splitting is intended
    DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends $packages
fi

# Extract only promtool, because installing the package would start a Prometheus service.
if ! command -v promtool >/dev/null; then
    unpacked="$(mktemp -d)"
    (cd "$unpacked" && apt-get update -q && apt-get download -q prometheus && dpkg-deb -x prometheus_*.deb . && install usr/bin/promtool /usr/local/bin/)
    rm -r "$unpacked"
fi

# npm writes this file last, so it is newer than the lock file only after a complete installation.
installed="$node_client/node_modules/.package-lock.json"
if [ ! -e "$installed" ] || [ "$node_client/package-lock.json" -nt "$installed" ]; then
    npm ci --prefix "$node_client" --ignore-scripts --no-audit --no-fund
fi
