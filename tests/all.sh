#!/usr/bin/env bash
# all.sh CONFIGURATION: runs every test that needs no outside archive, and continues after failures. 'make test-all' calls this script.
# Each part writes its output to out/test-all/PART.log. With RESUME=1, the parts and test classes that passed in the previous run
# are not repeated.
set -uo pipefail
cd "$(dirname "$0")/.." || exit
if [ "$(id -u)" != 0 ] || ! command -v apt-get >/dev/null; then
  echo "'make test-all' requires root on Debian. 'make test test-rest' runs the tests that work on this machine." >&2
  exit 2
fi

export CONFIGURATION=${1:-Release} RESULTS=$PWD/out/test-all PRYVD_REQUIRE_ALL=1 UseSharedCompilation=true
export TEST_JOBS=${TEST_JOBS:-$(nproc)} SIM_SEEDS=${SIM_SEEDS:-250}
# 28 seeds kill every participant of a standby sync at every step.
export STANDBY_SEEDS=${STANDBY_SEEDS:-28}
unset TEST_SECONDS TEST_PART SIM_MUTATIONS
machines=$PWD/out/machines
[ -n "${RESUME:-}" ] || rm -rf "$RESULTS"
mkdir -p "$RESULTS"
rm -f "$RESULTS/failed"

# step NAME COMMAND...: runs the command and prints its result and duration.
step() {
  local name=$1 started=$SECONDS
  shift
  echo "$name: started"
  if "$@" >"$RESULTS/$name.log" 2>&1; then
    echo "$name: passed in $((SECONDS - started)) s"
  else
    echo "$name: FAILED after $((SECONDS - started)) s, see out/test-all/$name.log" | tee -a "$RESULTS/failed"
    return 1
  fi
}

# part NAME COMMAND...: the same, unless the part has passed already.
part() {
  if [ -e "$RESULTS/$1.passed" ]; then
    echo "$1: passed earlier, at commit $(cat "$RESULTS/$1.passed")"
  else
    rm -f "$RESULTS/$1"-*.trx
    REPORT=$1 step "$@" && git describe --always --dirty >"$RESULTS/$1.passed"
  fi
}

# Installs and builds everything that the parallel parts share, so that no two of them run apt or write the same files.
prepare() {
  make packages &&
    bash tests/machines/machine.sh tree "$machines/tree" &&
    bash tests/machines/bare.sh "$machines/tree" "$machines/bare" &&
    tests/docker.sh out/docker &&
    sh tests/install-https.sh
}

run_suites() {
  local suite
  for suite in systems disks setup mesh copies; do
    part "$suite" make "e2e-$suite" NUMBERS="$RESULTS"
  done
  for suite in docker deploy observers; do
    part "$suite" tests/e2e.sh "$suite"
  done
}

step build make needs build BUILD=-p:RunAnalyzers=false || exit 1
part quick bash tests/run.sh "$CONFIGURATION" quick
part slow bash tests/run.sh "$CONFIGURATION" slow &
step packages prepare || { wait; exit 1; }
wait

export MADE=1 PRYVD_PROGRAM=$machines/new/publish/pryvd
part daemons bash tests/run.sh "$CONFIGURATION" daemons

# The suites do not run beside the tests with real daemons: on two CPUs, the booted machines would make those tests time out.
# The planted bugs need only CPU time, so they get a low priority, and a compiler server of their own that inherits it.
part mutations env SIM_MUTATIONS=1 SharedCompilationId=mutations nice bash tests/run.sh "$CONFIGURATION" mutations &
run_suites
wait

echo "All parts took $((SECONDS / 60)) minutes."
failed=0
if [ -e "$RESULTS/failed" ]; then
  cat "$RESULTS/failed"
  failed=1
fi
python3 tests/totals.py "$RESULTS" "$failed"
