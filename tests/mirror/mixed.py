#!/usr/bin/env python3
"""Restores and moves a mirrored service between a node of the previous release and one of this release. Requires root.

RELEASED names the program of the previous release.
"""

import json
import os
import shutil
import signal
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "postgres"))
from lab import PRYVD, Machine, attempt, create_cluster, enter, say, until

DAEMON = "^[^ ]*pryvd run "


def settle(machines: list[Machine]) -> tuple[Machine, Machine]:
    """Returns the machines of the instance and of its standby."""

    def current() -> dict[str, Any] | None:
        instance = machines[0].api("Components/GetComponent", name="album").get("component", {}).get("instances", [{}])[0]
        standby = instance.get("standby") or {}
        is_current = int(standby.get("momentMs", 0)) > since and standby.get("inSync")
        return instance if is_current and instance["state"] == "healthy" else None

    since = time.time() * 1000
    instance = until("the standby is in sync", current, seconds=180)
    by_name = {machine.name: machine for machine in machines}
    return by_name[instance["node"]], by_name[instance["standby"]["node"]]


def copies(machine: Machine, **wanted: str) -> list[str]:
    listed = json.loads(machine.pryvd("data", "list", "album/0", "-o", "json"))["copies"]
    return [copy["id"] for copy in listed if wanted.items() <= copy.items()]


def restore(home: Machine, note: str) -> None:
    def has_note(copy: str) -> bool:
        return attempt(*home.command("cp", "album/0:note", "note", "--from", copy)).returncode == 0 and Path("note").read_text() == note

    path = f"{home.data}/pryvd/homes/album/0/note"
    home.shell(f"printf {note} >{path}; sync {path}")
    [point] = until("a point has the note", lambda: [copy for copy in copies(home, role="history")[:1] if has_note(copy)], interval=1)
    home.shell(f"printf mistake >{path}; sync {path}")
    output = home.pryvd("data", "restore", point, "--yes")
    assert home.shell(f"cat {path}") == note
    assert any(f"copy {previous}" in output for previous in copies(home, role="history", reason="replaced")), output


def main() -> None:
    released, folder = os.path.abspath(os.environ["RELEASED"]), Path(f"/tmp/pryvd-mixed-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    for machine in machines:
        machine.program = released
    try:
        create_cluster(machines)
        spec = {"component": "album", "command": ["sleep", "infinity"], "standby": "continuous", "standby_after": "40s"}
        machines[0].pryvd("component", "apply", "-", "--yes", text=json.dumps(spec))
        _, upgraded = settle(machines)
        os.kill(upgraded.find(DAEMON)[0], signal.SIGTERM)
        until("the daemon has stopped", lambda: not upgraded.find(DAEMON))
        upgraded.program = PRYVD
        upgraded.start_daemon()

        for release in ("previous", "current"):
            say(f"the instance runs on the {release} release")
            home, standby = settle(machines)
            assert upgraded is (standby if release == "previous" else home)
            restore(home, release)
            settle(machines)
            home.pryvd("component", "move", "album/0", "--to", standby.name)
            assert settle(machines) == (standby, home), "the roles were not swapped"
            assert standby.shell(f"cat {standby.data}/pryvd/homes/album/0/note") == release
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print("2 passed, 0 failed, 0 skipped")


main()
