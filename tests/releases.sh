#!/usr/bin/env bash
# releases.sh FOLDER: builds earlier releases from their commits into FOLDER/VERSION, unless they exist. make e2e-upgrade upgrades
# from them.
set -euo pipefail
cd "$(dirname "$0")/.."
mkdir -p "$1"
into=$(realpath "$1")
while read -r version commit; do
  [ -e "$into/$version/pryvd" ] && continue
  sources=$(mktemp -d)
  git archive "$commit" | tar -x -C "$sources"
  # Build in a separate directory, so that no file of this tree affects the build.
  (cd "$sources" && dotnet build src/pryvd --nologo -v quiet -c Release -p:RunAnalyzers=false)
  rm -rf "$into/$version"
  cp -r "$sources/src/pryvd/bin/Release/net10.0" "$into/$version"
  rm -rf "$sources"
done <<'RELEASES'
0.2 5751f66d
0.3 e948393d
0.4 653fd507
RELEASES
