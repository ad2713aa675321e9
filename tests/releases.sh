#!/usr/bin/env bash
# releases.sh FOLDER [VERSION]: builds the last two releases, or only VERSION, from their commits into FOLDER/VERSION, unless they
# exist. The upgrade tests start from them. Exits with 2 if the clone lacks a commit.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p "$1"
into=$(realpath "$1")
while read -r version commit; do
  if [ "$version" != "${2:-$version}" ] || [ -e "$into/$version/pryvd" ]; then
    continue
  fi
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Release $version cannot be built, because this clone lacks commit $commit. Run 'git fetch --unshallow'." >&2
    exit 2
  fi
  sources=$(mktemp -d)
  git archive "$commit" | tar -x -C "$sources"
  # Build in a separate directory, so that no file of this tree affects the build.
  (cd "$sources" && dotnet build src/pryvd --nologo -v quiet -c Release -p:RunAnalyzers=false)
  rm -rf "$into/$version"
  cp -r "$sources/src/pryvd/bin/Release/net10.0" "$into/$version"
  rm -rf "$sources"
done <<'RELEASES'
0.6 3dac8157
0.7 30206804
RELEASES
