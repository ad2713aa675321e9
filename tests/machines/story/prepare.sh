#!/bin/bash
# prepare.sh FOLDER: creates what the story needs in FOLDER, except the new package. Keeps what is already there.
# SUITE chooses another Debian release than the host's, and ENGINE=docker machines that have docker.
set -euo pipefail
out=$(realpath -m "$1")
cd "$(dirname "$0")/../../.."
version=0.7.0 commit=30206804

# The release's own Makefile builds its package. Trimming and ahead-of-time compilation are left out, because they take minutes.
build_release() (
  ! compgen -G "$out/released/pryvd_$version-*.deb" >/dev/null || exit 0
  if ! git cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Release $version cannot be built, because this clone lacks commit $commit. Run 'git fetch --unshallow'." >&2
    exit 2
  fi
  sources=$(mktemp -d)
  trap 'rm -rf "$sources"' EXIT
  git archive "$commit" | tar -x -C "$sources"
  rm -rf "$out/released"
  MAKEFLAGS='' PRYVD_VERSION=$version SOURCE_DATE_EPOCH=$(git log -1 --format=%ct "$commit") make -C "$sources" deb OUT="$out/released" \
    MANAGED=1 PUBLISH="-p:PublishTrimmed=false -p:PublishReadyToRun=false -p:PublishReadyToRunComposite=false -p:TieredCompilationQuickJit=true"
)

build_release &
trap wait EXIT
bash tests/machines/machine.sh tree "$out/${SUITE:-tree}" "${SUITE:-}"
bash tests/machines/bare.sh "$out/${SUITE:-tree}" "$out/bare${SUITE:+-$SUITE}${ENGINE:+-$ENGINE}" "${ENGINE:-}"
bash tests/machines/story/images.sh "$out/images"
wait $!
