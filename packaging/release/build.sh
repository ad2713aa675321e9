#!/usr/bin/env bash
# build.sh BUILD SITE: compiles pryvd for every platform in BUILD, and adds it to the static site SITE as a signed release.
# 'make release' runs this script, and docs/contributing/releasing.md describes RELEASE_KEY and RELEASE_URL.
set -euo pipefail
build=$1 site=$2
here=$(dirname "$0")

"$here/check.sh" "$site"
PRYVD_VERSION=$("$here/../version.sh")
PRYVD_MAINTAINER=$(gpg --with-colons --list-keys "$RELEASE_KEY" | awk -F: '$1 == "uid" && !seen++ { print $10 }')
export PRYVD_VERSION PRYVD_MAINTAINER

rm -rf "$build"
for runtime in linux-x64 linux-arm64; do
  PRYVD_GENERATOR=$build/linux-x64/publish/pryvd make --no-print-directory deb rpm RUNTIME=$runtime OUT="$build/$runtime"
done
for runtime in osx-arm64 osx-x64 win-x64 win-arm64; do
  make --no-print-directory publish MANAGED=1 RUNTIME=$runtime OUT="$build/$runtime"
done

"$here/assemble.sh" "$build" "$site/$PRYVD_VERSION"
"$here/repositories.sh" "$site"
echo "Built pryvd $PRYVD_VERSION. Upload the contents of $site to $RELEASE_URL."
