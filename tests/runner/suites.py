"""The suites of 'make e2e ONLY=NAME' that need no booted machines. docs/contributing/hacking.md describes them."""

import os
import re
import sys
from dataclasses import dataclass

from . import dotnet
from .dotnet import classes
from .schedule import ROOT

SEED = os.environ.get("SEED")
SEEDS = os.environ.get("SEEDS")
# Debian's docker packages are unpacked, not installed.
DOCKER = 'tests/docker.sh out/docker; export PRYVD_DOCKER="$PWD/out/docker"'
COMPOSE = f"""{DOCKER}; export PATH="$PRYVD_DOCKER:$PATH"
[ -d out/compose ] || micromamba create -q -y -p "$PWD/out/compose" -c conda-forge docker-compose"""
PRYV = """if [ ! -f "${PRYV_CORE:-}" ]; then
  echo "Make the archive that examples/pryv.io/README.md describes, then run: make e2e ONLY=pryv PRYV_CORE=core.tar.gz" >&2
  exit 1
fi
PRYV_CORE=$(realpath "$PRYV_CORE")"""


@dataclass(frozen=True)
class Suite:
    # The filters for the projects EndToEnd and Pryvd.Tests.
    daemon_tests: str = ""
    unit_tests: str = ""
    setup: str = ""
    needs_own_network: bool = False

    def script(self, report: str = "") -> str:
        lines = [self.setup]
        if self.unit_tests:
            lines.append(dotnet.test("Pryvd.Tests", self.unit_tests, report and f"{report}.unit"))
        if self.daemon_tests:
            command = dotnet.test("EndToEnd", self.daemon_tests, report)
            lines.append(dotnet.in_own_network(command) if self.needs_own_network else command)
        return "\n".join(lines)


def seeds(prefix: str, first: int, count: int) -> str:
    return f"export {prefix}_SEED={SEED or first} {prefix}_SEEDS={1 if SEED else SEEDS or count}"


SUITES = {
    "backups": Suite("requirement=S5"),
    "databases": Suite(classes("Components.ReplicaTests")),
    "deploy": Suite("Category=Docker", setup=DOCKER),
    "docker": Suite(
        classes("Components.ContainerTests", "Components.PartsTests", "ContainerNetworkTests"),
        unit_tests="Category=Containers",
        setup=DOCKER,
        needs_own_network=True,
    ),
    "https": Suite(classes("HttpsTests", "DoorTests", "CertificateBackoffTests", "DnsProviderTests", "ForwardAuthTests", "BehindWebServerTests"), setup="sh tests/install-https.sh"),
    "many": Suite(classes("ManyInstancesTests"), setup="export MANY=${MANY:-1000}"),
    "messages": Suite(classes("MessageTests", "AlertCatalogTests")),
    "mirror": Suite(setup="tests/mirror/run.py; tests/mirror/contract.py; tests/mirror/restores.py; tests/mirror/cluster.py"),
    "net": Suite("Category=Net"),
    "network": Suite(classes("EndToEnd.Network.")),
    "observers": Suite("Category=Observers30"),
    "parts": Suite(classes("Components.PartsTests", "Components.TakeOverTests", "Components.ProjectChangesTests")),
    "places": Suite(classes("PlaceTests")),
    "protection": Suite(setup="tests/protection/run.py ${ARGS:-}"),
    "pryv": Suite(classes("PryvTests"), setup=PRYV),
    "standby": Suite(classes("StandbyFaultTests", *([] if SEED else ["Components.StandbyTests"])), setup=seeds("STANDBY", 0, 500)),
    "trees": Suite(unit_tests=classes("ChangingTreeTests", "TreeCopyTests"), setup=seeds("TREE", 1, 200)),
    "update": Suite(classes("UpdateUnderLoadTests")),
    "upgrade": Suite(classes("Components.UpgradeTests", "CommandUpgradeTests"), setup=f"tests/releases.sh out/releases; {seeds('UPGRADE', 1, 1)}"),
    "users": Suite(classes("UserMoveTests")),
    "compose": Suite(setup=f"{COMPOSE}; tests/compose/run.py ${{ARGS:-}}"),
    "compose-speed": Suite(setup=f"{COMPOSE}; tests/compose/speed.py ${{ARGS:-}}"),
    "years": Suite(setup="tests/years/run.py years ${ARGS:-}; tests/years/run.py outage"),
    "crowd": Suite(setup=f'{DOCKER}; tests/years/run.py projects; PATH="$PRYVD_DOCKER:$PATH" ENGINE=docker tests/years/run.py projects'),
}


def find(name: str) -> Suite:
    """Returns the suite of that name, or the test classes whose name contains it."""
    if name in SUITES:
        return SUITES[name]
    if not any(re.search(rf"class \w*{re.escape(name)}", path.read_text()) for path in ROOT.glob("tests/EndToEnd/**/*.cs")):
        print(f"There is no suite or test class '{name}'. docs/contributing/hacking.md lists the suites.", file=sys.stderr)
        sys.exit(2)
    return Suite(classes(name))
