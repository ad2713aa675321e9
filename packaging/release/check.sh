#!/usr/bin/env bash
# check.sh SITE: reports everything that would stop a release, before the long compilation starts.
set -euo pipefail
site=$1
here=$(dirname "$0")
status=0

problem() {
  echo "$*" >&2
  status=1
}

need() { command -v "$1" >/dev/null || problem "$1 is missing: 'apt-get install $2'"; }

[ "$(uname -sm)" = "Linux x86_64" ] || problem "A release must be built on Linux for x86-64. Use Debian 12."
need gpg gnupg
need gpgv gpgv
need rpmsign rpm
need apt-ftparchive apt-utils
need createrepo_c createrepo-c
need zip zip
[ -n "${MANAGED:-}" ] || need aarch64-linux-gnu-gcc crossbuild-essential-arm64

if ! [[ ${RELEASE_KEY:-} =~ ^[[:xdigit:]]{40}$ ]]; then
  problem "Set RELEASE_KEY to the fingerprint of the signing key. 'gpg --list-secret-keys' shows it."
elif ! gpg --local-user "$RELEASE_KEY" --clearsign <<<test >/dev/null; then
  problem "gpg cannot sign with $RELEASE_KEY. Import its secret key, or extend it if it has expired."
elif ! "$here/verify.sh" "$site"; then
  status=1
fi
[[ ${RELEASE_URL:-} =~ ^https?://[^[:space:]]+$ ]] || problem "Set RELEASE_URL to the https:// address that will serve $site."

version=$("$here/../version.sh")
[ ! -e "$site/$version" ] || problem "$site already has $version. Tag a new version, or delete that folder if it is unpublished."
[ -z "$(git status --porcelain)" ] || problem "The source has uncommitted changes. Commit or remove them."
exit $status
