#!/usr/bin/env bash
# copies.sh MACHINES: runs the tests of copies and backups with the restic of Debian sid. The other tests use the
# host's restic. The program is replaced only in a mount namespace. RESTIC names another program. Requires root on Debian.
set -euo pipefail
script=$(realpath "$0")
cd "$(dirname "$script")/.."

unit_tests="Tests.Backup. ChangingTreeTests StandbyRoundTests"
daemon_tests="OneMomentTests HomeCopyTests Components.HistoryTests Copies_on_all_nodes_and_in_backups restored_from_its_standby"

# run PROJECT NAME...: runs the tests whose names contain one of the NAMEs, except the long ones.
run() {
  local project=$1 names
  shift
  names=$(IFS='|' && echo "${*/#/FullyQualifiedName~}")
  dotnet test --nologo "tests/$project/bin/${CONFIGURATION:-Release}/net10.0/$project.dll" \
    --filter "Length!=Long&($names)" \
    ${RESULTS:+--logger "trx;LogFileName=copies.$project.trx" --results-directory "$RESULTS"}
}

# inside RESTIC PARENT_MOUNT_NAMESPACE
inside() {
  local failed=0
  [ "$(readlink /proc/self/ns/mnt)" != "$2" ] || { echo "The tests must run in their own mount namespace." >&2; exit 1; }
  ip link set lo up
  mount --bind "$1" "$(command -v restic)"
  restic version
  export PRYVD_REQUIRE_ALL=1
  # shellcheck disable=SC2086 # word splitting is intended
  run Pryvd.Tests $unit_tests || failed=1
  # shellcheck disable=SC2086
  run EndToEnd $daemon_tests || failed=1
  exit $failed
}

[ "$1" != inside ] || inside "$2" "$3"

# The restic of sid also runs on a stable release.
[ -n "${RESTIC:-}" ] || tests/machines/prepare.sh "$1" sid
exec unshare --mount --net bash "$script" inside "${RESTIC:-$1/sid/usr/bin/restic}" "$(readlink /proc/self/ns/mnt)"
