#!/usr/bin/env bash
# e2e.sh NAME: runs one suite of tests with real daemons, or the test classes whose name contains NAME. 'make e2e ONLY=NAME' calls
# this script after the build. docs/hacking.md describes the suites and their variables.
set -euo pipefail
cd "$(dirname "$0")/.."
out=$PWD/${OUT:-out}
seed=${SEED:-}

# run PROJECT FILTER: prints the results with the output of the tests. They are also saved in the directory RESULTS, under
# a name that starts with REPORT.
run() {
  dotnet test --nologo "tests/$1/bin/${CONFIGURATION:-Release}/net10.0/$1.dll" --filter "$2" --logger "console;verbosity=detailed" \
    ${RESULTS:+--logger "trx;LogFilePrefix=${REPORT:-e2e}-" --results-directory "$RESULTS"}
}

# summarize FILTER: prints only the results and the measured figures.
summarize() {
  run EndToEnd "$1" | grep -E -A3 "^ *(Passed|Failed|Skipped|MEASURED|UPGRADED|Total|Error Message)"
}

# classes NAME...: prints a filter that matches these classes.
classes() {
  local IFS='|'
  echo "${*/#/FullyQualifiedName~}"
}

case $1 in
  net) summarize Category=Net ;;
  network) summarize "$(classes EndToEnd.Network.)" ;;
  update) summarize "$(classes UpdateUnderLoadTests)" ;;
  https)
    sh tests/install-https.sh
    summarize "$(classes HttpsTests DoorTests)"
    ;;
  many) MANY=${MANY:-1000} summarize "$(classes ManyInstancesTests)" ;;
  upgrade)
    tests/releases.sh "$out/releases"
    PRYVD_RELEASES=$out/releases UPGRADE_SEED=${seed:-1} UPGRADE_SEEDS=${SEEDS:-1} summarize "$(classes Components.UpgradeTests)"
    ;;
  users) run EndToEnd "$(classes UserMoveTests)" ;;
  trees)
    [ -n "$seed" ] && seeds=1 || seeds=200
    TREE_SEED=${seed:-1} TREE_SEEDS=$seeds run Pryvd.Tests "$(classes ChangingTreeTests TreeCopyTests)"
    ;;
  standby)
    if [ -n "$seed" ]; then
      STANDBY_SEED=$seed STANDBY_SEEDS=1 run EndToEnd "$(classes StandbyFaultTests)"
    else
      STANDBY_SEED=0 STANDBY_SEEDS=${SEEDS:-500} run EndToEnd "$(classes StandbyFaultTests Components.StandbyTests)"
    fi
    ;;
  messages) run EndToEnd "$(classes MessageTests AlertCatalogTests)" ;;
  observers) run EndToEnd Category=Observers30 ;;
  backups) run EndToEnd requirement=S5 ;;
  docker)
    # Debian's docker packages are unpacked, not installed.
    tests/docker.sh "$out/docker"
    export PRYVD_DOCKER=$out/docker
    run Pryvd.Tests Category=Containers
    export -f run
    unshare --net bash -c 'ip link set lo up && run EndToEnd "$1"' - "$(classes Components.ContainerTests Components.PartsTests ContainerNetworkTests)"
    ;;
  deploy)
    tests/docker.sh "$out/docker"
    PRYVD_DOCKER=$out/docker summarize "$(classes EndToEnd.Deploying.)"
    ;;
  parts) run EndToEnd "$(classes Components.PartsTests Components.TakeOverTests Components.ProjectChangesTests)" ;;
  places) run EndToEnd "$(classes PlaceTests)" ;;
  databases) run EndToEnd "$(classes Components.ReplicaTests)" ;;
  pryv)
    if [ ! -f "${PRYV_CORE:-}" ]; then
      echo "No Pryv.io archive at '${PRYV_CORE:-}'. Build it as described in examples/pryv.io/README.md, then run:" \
        "make e2e ONLY=pryv PRYV_CORE=core.tar.gz" >&2
      exit 1
    fi
    PRYV_CORE=$(realpath "$PRYV_CORE") summarize "$(classes PryvTests)"
    ;;
  *)
    if ! grep -rqE --include='*.cs' "class \w*$1" tests/EndToEnd; then
      echo "There is no suite or test class '$1'. docs/hacking.md lists the suites." >&2
      exit 2
    fi
    run EndToEnd "$(classes "$1")"
    ;;
esac
