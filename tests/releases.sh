#!/usr/bin/env bash
# releases.sh FOLDER [VERSION]: provides the last two releases, or only VERSION, for the upgrade tests. FOLDER/VERSION has the
# program and its package. Exits with 2 if the clone lacks the commit of a release that is not in the cache.
set -euo pipefail
cd "$(dirname "$0")/.."

# The release's own Makefile builds it. Trimming and the native compiler are left out, because they take minutes.
# So is the composite image, for which the whole framework would be compiled again.
build() {
  local version=$1 commit=$2 out=$3
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Release $version cannot be built, because this clone lacks commit $commit. Run 'git fetch --unshallow'." >&2
    exit 2
  fi
  sources=$(mktemp -d)
  trap 'rm -rf "$sources"' EXIT
  git archive "$commit" | tar -x -C "$sources"
  MAKEFLAGS='' PRYVD_VERSION=$version.0 SOURCE_DATE_EPOCH=$(git log -1 --format=%ct "$commit") \
    make -C "$sources" deb OUT="$out" MANAGED=1 PUBLISH="-p:RunAnalyzers=false -p:PublishTrimmed=false -p:PublishReadyToRunComposite=false"
  ln "$out/publish/pryvd" "$out/pryvd"
}

if [ "$1" = --build ]; then
  build "${@:2}"
  exit
fi

for release in 0.9:d1602542 0.10:fb48e45b; do
  version=${release%:*} commit=${release#*:}
  if [ "$version" = "${2:-$version}" ]; then
    tests/cached.sh "$1/$version" "$commit $(declare -f build)" tests/releases.sh --build "$version" "$commit" {}
  fi
done
