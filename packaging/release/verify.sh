#!/usr/bin/env bash
# verify.sh SITE: fails unless RELEASE_KEY has signed the checksum of every package in SITE. Earlier releases come back from the
# web server, and the new indexes must not vouch for a file that was changed or added there.
set -euo pipefail
shopt -s nullglob
site=$1
keyring=$(mktemp)
trap 'rm -f "$keyring"' EXIT
gpg --export "$RELEASE_KEY" >"$keyring"

is_signed() (
  cd "$(dirname "$1")" &&
    gpgv --keyring "$keyring" SHA256SUMS.asc SHA256SUMS 2>/dev/null &&
    grep -qxF "$(sha256sum -- "$(basename "$1")")" SHA256SUMS
)

for package in "$site"/*/*.{deb,rpm}; do
  if ! is_signed "$package"; then
    echo "$package has no checksum that $RELEASE_KEY has signed. Restore its folder from a good copy, or delete it." >&2
    exit 1
  fi
done
