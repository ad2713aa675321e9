#!/usr/bin/env bash
# proxy.sh MACHINES: runs the tests of the proxy and of certificates with the nginx and lego of Debian sid. The other tests use the
# host's programs, which are replaced only in a mount namespace. Requires root on Debian.
set -euo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/.."

# run PROJECT NAME: runs the tests whose names contain NAME.
run() {
  dotnet test --nologo "tests/$1/bin/${CONFIGURATION:-Release}/net10.0/$1.dll" --filter "FullyQualifiedName~$2" \
    ${RESULTS:+--logger "trx;LogFileName=proxy.$1.trx" --results-directory "$RESULTS"}
}

# inside TREE PARENT_MOUNT_NAMESPACE
inside() {
  local failed=0
  [ "$(readlink /proc/self/ns/mnt)" != "$2" ] || { echo "The tests must run in their own mount namespace." >&2; exit 1; }
  ip link set lo up
  mount --bind "$1/nginx" "$(command -v nginx)"
  mount --bind "$1/lego" "$(command -v lego)"
  nginx -v
  lego --version
  export PRYVD_REQUIRE_ALL=1
  run Pryvd.Tests Outside.Proxy || failed=1
  run EndToEnd CertificateBackoffTests || failed=1
  run EndToEnd DnsProviderTests || failed=1
  exit $failed
}

[ "$1" != inside ] || inside "$2" "$3"

tests/machines/prepare.sh "$1" proxy
exec unshare --mount --net bash "$script" inside "$1/proxy" "$(readlink /proc/self/ns/mnt)"
