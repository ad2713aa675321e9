#!/usr/bin/env python3
"""Mirrored projects on three machines, of which one dies and returns. Requires root.

Usage: balance.py     The standbys must spread out without leaving sync, and 'node rebalance' must then only swap roles.
PROJECTS sets their number (30). SPREAD_AFTER shortens the ten minutes for which a machine must be back.
"""

import collections
import json
import os
import re
import shutil
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "postgres"))
from lab import Machine, create_cluster, enter, run, say, until

PROJECTS = int(os.environ.get("PROJECTS") or 30)
MAX_SPREADING_SECONDS = 20 * 60
# Each number is confirmed on a shared disk once it is flushed.
WRITER = """#!/usr/bin/perl
use IO::Handle;
open(my $ledger, '>>', "$ENV{PRYVD_DATA}/ledger") or die; open(my $confirmed, '>>', $ARGV[0]) or die;
$_->autoflush for $ledger, $confirmed;
for (my $number = 0; ; $number++) {
    print $ledger "$$-$^T-$number\\n"; $ledger->sync or die;
    print $confirmed "$$-$^T-$number\\n";
    select(undef, undef, undef, 0.5);
}
"""


def instances(machine: Machine) -> list[dict[str, Any]]:
    components = machine.api("Components/ListComponents").get("components", [])
    return [instance | {"standby": instance.get("standby") or {}} for component in components for instance in component.get("instances", [])]


def are_protected(machine: Machine, without: str = "") -> bool:
    found = instances(machine)
    is_protected = [item["state"] == "healthy" and item["standby"].get("inSync") and without not in (item["node"], item["standby"]["node"]) for item in found]
    return len(found) == PROJECTS and all(is_protected)


def counts(machine: Machine, kind: str) -> list[int]:
    return [node[kind] for node in json.loads(machine.pryvd("node", "rebalance", "--dry-run", "-o", "json"))["nodes"]]


def is_even(numbers: list[int]) -> bool:
    return max(numbers) - min(numbers) <= 1


def standbys_have_spread(machine: Machine) -> bool:
    standbys = [item["standby"] for item in instances(machine)]
    assert all(standby.get("inSync") for standby in standbys), "a standby has left sync"
    numbers = collections.Counter(standby["node"] for standby in standbys)
    return len(numbers) == 3 and is_even(list(numbers.values()))


def assert_no_write_is_lost(machines: list[Machine]) -> None:
    for item in instances(machines[0]):
        confirmed = set(Path("confirmed", item["id"].split("/")[0]).read_text().split("\n")[:-1])
        home = next(machine for machine in machines if machine.name == item["node"])
        lost = confirmed - set(home.shell(f"cat {home.data}/pryvd/homes/{item['id']}/ledger").split())
        assert confirmed and not lost, f"{item['id']} lacks {sorted(lost)[:10]}"


def deploy(machine: Machine) -> None:
    run("mkdir", "-m777", "confirmed")
    Path("writer").write_text(WRITER)
    run("chmod", "755", "writer")
    for name in (f"p{number}" for number in range(PROJECTS)):
        command = [f"{Path.cwd()}/writer", f"{Path.cwd()}/confirmed/{name}"]
        Path(f"{name}.yaml").write_text(json.dumps({"component": name, "command": command, "home": "standby", "standby": "continuous"}))
    machine.pryvd("component", "apply", *Path.cwd().glob("p*.yaml"), "--yes")
    until("all standbys are in sync", lambda: are_protected(machine), seconds=300, interval=1)


def play(machines: list[Machine]) -> None:
    first, second = machines[:2]
    create_cluster(machines)
    deploy(first)
    assert re.search(r"\np0 .* \d+(\.\d)? [KM]?B", first.pryvd("top")), "top shows the size of the data"

    second.cut_power()
    until("the projects are protected without the machine", lambda: are_protected(first, without=second.name), seconds=300, interval=1)
    second.power_on()
    returned = time.monotonic()
    say(f"the machine returns: projects {counts(first, 'projects')}, standbys {counts(first, 'copies')}")
    if delay := os.environ.get("SPREAD_AFTER"):
        first.pryvd("var", "set", f"pryvd.spread_after={delay}")
    until("the standbys are even", lambda: standbys_have_spread(first), seconds=MAX_SPREADING_SECONDS, interval=0.5)
    say(f"standbys {counts(first, 'copies')} after {time.monotonic() - returned:.0f} s")

    earlier = len(first.api("Jobs/ListJobs")["jobs"])
    print(first.pryvd("node", "rebalance", "--yes"))
    moves = [job for job in first.api("Jobs/ListJobs")["jobs"][:-earlier] if job["kind"] == "move"]
    assert moves and all(job["values"].get("swaps_roles") for job in moves), moves
    assert is_even(counts(first, "projects")), counts(first, "projects")
    assert "Nothing has to move" in first.pryvd("node", "rebalance")
    say(f"projects {counts(first, 'projects')} after {len(moves)} swaps")
    until("all standbys are in sync", lambda: are_protected(first), interval=1)
    assert_no_write_is_lost(machines)


def main() -> None:
    folder = Path(f"/tmp/pryvd-balance-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        play(machines)
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print("1 passed, 0 failed, 0 skipped")


main()
