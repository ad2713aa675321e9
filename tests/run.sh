#!/usr/bin/env bash
# run.sh CONFIGURATION PART: runs tests and prints a line of totals. Fails if any test failed. PART is 'quick' for the tests of
# 'make test', and 'rest' for all others. 'slow' is the part of the rest that needs no real daemons and plants no bugs.
# RESULTS names a directory in which to keep the results. The totals then include all results in that directory.
set -uo pipefail
cd "$(dirname "$0")/.."
configuration=${1:-Release} part=${2:-quick}
results=${RESULTS:-$(mktemp -d)}
mkdir -p "$results"
[ -n "${RESULTS:-}" ] || trap 'rm -rf "$results"' EXIT
failed=0
export configuration results

# run_exactly PROJECT NAME FILTER: runs the project's tests that match FILTER and saves the results as NAME.trx.
run_exactly() {
  dotnet test --nologo "tests/$1/bin/$configuration/net10.0/$1.dll" --filter "$3" \
    --logger "trx;LogFileName=$2.trx" --results-directory "$results"
}

# run PROJECT NAME FILTER: the same, without the long tests and those that need a special machine.
run() {
  run_exactly "$1" "$2" "Category!=Observers30&Category!=Systemd&Length!=Long&($3)"
}
export -f run_exactly run

run_quick() {
  for project in Pryv.Consensus.Tests Pryvd.Tests Simulation; do
    run $project $project "Length!=Slow&Category!=Fuzz&Category!=Mutation&Category!=Containers" || failed=1
  done
  run EndToEnd Story "FullyQualifiedName~EndToEnd.StoryTests" || failed=1
}

# run_slow [CONDITION]: runs the slow unit tests and simulations, and the tests that match CONDITION.
run_slow() {
  local slow="Length=Slow|Category=Fuzz${1:+|$1}"
  # Every test of the container driver starts a container.
  if [ "${PRYVD_REQUIRE_ALL:-}" != 1 ] && { [ "$(id -u)" != 0 ] || ! command -v podman >/dev/null || ! command -v runc >/dev/null; }; then
    echo "ContainerDriverTests are skipped: they require root, podman and runc (make needs)"
  else
    slow="$slow|Category=Containers"
  fi
  for project in Pryv.Consensus.Tests Pryvd.Tests Simulation; do
    run $project $project-Slow "$slow" || failed=1
  done
}

case $part in
  quick | slow) "run_$part" ;;
  rest)
    run_slow Category=Mutation
    bash tests/real-daemons.sh || failed=1
    ;;
  *)
    echo "There is no part '$part'. Use quick, rest or slow." >&2
    exit 2
    ;;
esac
python3 tests/totals.py "$results" "$failed"
