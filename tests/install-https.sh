#!/bin/sh
# Installs the certificate authority, the ACME client and the applications that the long HTTPS tests use.
set -eu
DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends \
    lego pebble etcd-server etcd-client docker-registry skopeo git python3-radicale python3-websockets
