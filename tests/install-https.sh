#!/bin/sh
# Installs the certificate authority, the ACME client and the applications that the long HTTPS tests use.
set -eu
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    lego pebble etcd-server etcd-client docker-registry skopeo git python3-radicale python3-websockets

# Debian has no oauth2-proxy. Without micromamba, its test is skipped.
if ! command -v oauth2-proxy >/dev/null && command -v micromamba >/dev/null; then
    unpacked="$(mktemp -d)"
    micromamba create -q -y -p "$unpacked/conda" -c conda-forge --no-deps oauth2-proxy=7.15.1
    install "$unpacked/conda/bin/oauth2-proxy" /usr/local/bin/
    rm -r "$unpacked"
fi
