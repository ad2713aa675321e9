#!/usr/bin/python3
"""An auto-scaling group grows to twelve machines and shrinks to three, twice, while clients write to a mirrored project. Requires root.

Nine machines lose power at once. The first time, one of them has the standby. The second time, one has the project and leads.
No acknowledged write may be lost, all nine must be retired, and no alert may remain.
"""

import itertools
import json
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "postgres"))
from alerts import list_alerts
from lab import TIMEOUT, Machine, attempt, create_cluster, enter, run, say, until
from ledger import FileLedger
from remote import on_laptop

LARGE, SMALL = 12, 3


class Group:
    def __init__(self) -> None:
        self.all: list[Machine] = []
        self.ledger = FileLedger("notes", 8080)

    @property
    def running(self) -> list[Machine]:
        return [machine for machine in self.all if machine.pid]

    def pryvd(self, *arguments: object) -> str:
        return self.running[0].pryvd(*arguments)

    def read(self, *arguments: object) -> Any:
        return json.loads(attempt(*self.running[0].command(*arguments, "-o", "json", seconds=10)).stdout or "{}")

    def create(self) -> None:
        create_cluster(self._boot(SMALL))
        first = self.all[0]
        source = json.dumps({"file": str(Path("machines").resolve()), "every": "5s"})
        self.pryvd("var", "set", f"pryvd.discovery.group={source}", "pryvd.retire_missing_after_minutes=1")
        self.pryvd("var", "set", "--secret", f"pryvd.notify.log={json.dumps({'command': ['/bin/true']})}")
        Path("compose.yaml").write_text(json.dumps(self.ledger.prepare(first)))
        run("env", f"PRYVD_CONTAINER_ENGINE={first.folder}/engine.sock", *first.command("up", "--yes"))
        self.ledger.start_clients(self.running)
        self.pryvd("backup", "setup", Path("repository").resolve())
        self.pryvd("backup", "create")
        self.pryvd("backup", "verify", "notes/0")
        Path("recovery.key").write_text(first.shell(f"cat {first.data}/pryvd/recovery.key"))
        on_laptop("--socket", first.socket, "cluster", "recovery-file", "--recovery-key", "recovery.key")

    def grow(self) -> list[Machine]:
        member, added = self.running[0], self._boot(LARGE - SMALL)

        def join(machine: Machine) -> None:
            machine.start()
            machine.join(member)

        with ThreadPoolExecutor(3) as pool:
            list(pool.map(join, added))
        self.ledger.start_clients(added)
        self.settle()
        say(f"{len(self.running)} machines are ready")
        return added

    def shrink(self, leaving: list[Machine]) -> None:
        began = time.time()
        with ThreadPoolExecutor(len(leaving)) as pool:
            list(pool.map(Machine.cut_power, leaving))
        self._list_machines()
        self.settle()
        moments = [began, *sorted(write.acknowledged for write in self.ledger.since(began))]
        pause = max(later - earlier for earlier, later in itertools.pairwise(moments))
        say(f"{len(leaving)} machines are retired after {time.time() - began:.0f} s; writes paused for {pause:.1f} s")
        until("all alerts end", lambda: not self.alerts(), interval=2)

    def alerts(self) -> set[str]:
        return {alert["code"] for alert in json.loads(self.pryvd("alert", "list", "-o", "json"))["alerts"]}

    def move_to(self, machine: Machine) -> tuple[Machine, Machine]:
        self.pryvd("component", "move", "notes/0", "--to", machine.name)
        return self.settle()

    def placement(self) -> tuple[Machine, Machine] | None:
        """Returns the machines of the project and of its standby, if that is in sync."""
        instance = self.read("component", "show", "notes").get("component", {}).get("instances", [{}])[0]
        standby, named = instance.get("standby") or {}, {machine.name: machine for machine in self.running}
        if instance.get("state") == "healthy" and standby.get("in_sync") and {instance["node"], standby["node"]} <= named.keys():
            return named[instance["node"]], named[standby["node"]]
        return None

    def settle(self) -> tuple[Machine, Machine]:
        def states() -> dict[str, str]:
            return {node["name"]: node["state"] for node in self.read("node", "list").get("nodes", [])}

        began, expected = time.time(), {machine.name: "ready" for machine in self.running}
        until("writes are acknowledged", lambda: self.ledger.since(began))
        until("the nodes are the running machines", lambda: states() == expected, TIMEOUT, interval=3)
        placement = until("the standby is in sync", self.placement, interval=1)
        assert not (lost := self.ledger.find_newly_lost(self.running[0])), f"writes are lost: {lost}"
        assert not self.ledger.had_two_writers(0), "two copies accepted writes"
        return placement

    def _boot(self, count: int) -> list[Machine]:
        for _ in range(count):
            self.all.append(Machine(len(self.all) + 1, disk_gb=8))
        self._list_machines()
        return self.all[-count:]

    def _list_machines(self) -> None:
        Path("machines.new").write_text("".join(f"{machine.name} {machine.address}\n" for machine in self.running))
        Path("machines.new").replace("machines")


def lose_the_standby(group: Group) -> None:
    added = group.grow()
    _, standby = group.move_to(added[0])
    assert standby not in added and group.move_to(standby)[1] in added, "the move has not swapped the roles"
    group.shrink(added)


def lose_the_project_and_the_leader(group: Group) -> None:
    """The last machine stays. It has joined as an observer, and must replace the voter."""
    *added, _ = group.grow()
    home, standby = group.settle()
    assert standby not in added, "the standby has left a machine that works"
    if group.read("status")["leader"] != home.name:
        group.pryvd("raft", "transfer", home.name)
    group.shrink([home, *added])


def main() -> None:
    enter(folder := Path(f"/tmp/pryvd-scaling-{time.time_ns() // 1000}"))
    say(f"logs in {folder}")
    group = Group()
    try:
        group.create()
        lose_the_standby(group)
        lose_the_project_and_the_leader(group)
        say(f"all {len(group.ledger.writes)} acknowledged writes exist, and there is no alert")
    except AssertionError:
        for machine in group.running[:1]:
            print(*list_alerts(lambda *words: attempt(*machine.command(*words, seconds=10))), sep="\n")
            print(*(attempt(*machine.command(*verb.split(), seconds=10)).stdout for verb in ("status", "node list", "show notes")))
        raise
    finally:
        for machine in group.all:
            machine.keep_logs()
    shutil.rmtree(folder)
    print("1 passed, 0 failed, 0 skipped")


main()
