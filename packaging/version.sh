#!/bin/sh
# version.sh [deb|program|epoch]: prints the version of this build, derived from the newest git tag (v1.2.3).
# deb: 1.2.3 at the tag, 1.2.3+git5.abc1234 five commits later, or 0.1.0~git20260101.abc1234 (which sorts before 0.1.0) if there
# is no tag. The rpm uses the same version.
# program: the same version in .NET format.
# epoch: the time of the last commit in seconds, used as the timestamp of all built files.
# PRYVD_VERSION (in deb format) and SOURCE_DATE_EPOCH override these values, so a tree without git can also be built.
set -eu
cd "$(dirname "$0")/.."

version() {
  if [ -n "${PRYVD_VERSION:-}" ]; then
    echo "$PRYVD_VERSION"
  elif described=$(git describe --tags --long --abbrev=7 --match 'v[0-9]*' 2>/dev/null); then
    echo "$described" | sed -E 's/^v(.*)-([0-9]+)-g([0-9a-f]+)$/\1+git\2.\3/; s/\+git0\..*$//'
  else
    prefix=$(sed -n 's|.*<VersionPrefix>\(.*\)</VersionPrefix>.*|\1|p' Directory.Build.props)
    when=$(TZ=UTC0 git log -1 --format=%cd --date=format-local:%Y%m%d 2>/dev/null || echo 0)
    echo "$prefix~git$when.$(git rev-parse --short=7 HEAD 2>/dev/null || echo none)"
  fi
}

case ${1:-deb} in
  deb) version ;;
  program) version | sed 's/~/-/g' ;;
  epoch) echo "${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || echo 0)}" ;;
  *) echo "usage: version.sh [deb|program|epoch]" >&2; exit 2 ;;
esac
