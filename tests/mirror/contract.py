#!/usr/bin/env python3
"""Runs the same steps against a synced and a mirrored standby, on three machines with XFS. Requires root.

Usage: contract.py [STEP...]
"""

import contextlib
import json
import os
import shutil
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "postgres"))
from alerts import find_alerts
from damage import flip_in_image
from lab import Machine, attempt, create_cluster, enter, run, say, until

KINDS = {"synced": "1s", "mirrored": "continuous"}
MARKER = ".pryvd-home"


class XfsMachine(Machine):
    """Synced standbys have a history only where copies share their blocks."""

    def boot(self) -> None:
        if not (self.folder / "boot_id").exists():
            run("mkfs.xfs", "-qf", self.disk)
        super().boot()


class Service:
    def __init__(self, machines: list[Machine], name: str) -> None:
        self.machines, self.name, self.files = machines, name, dict[str, str]()
        spec = {"component": name, "command": ["sleep", "infinity"], "home": "standby", "standby": KINDS[name], "standby_after": "5s"}
        self.any.pryvd("component", "apply", "-", "--yes", text=json.dumps(spec))

    @property
    def any(self) -> Machine:
        return next(machine for machine in self.machines if machine.pid)

    def instance(self) -> dict[str, Any]:
        instance = self.any.api("Components/GetComponent", name=self.name).get("component", {}).get("instances", [{}])[0]
        return instance | {"standby": instance.get("standby") or {}}

    def shell(self, script: str) -> str:
        return self.home.shell(f"cd {self.home.data}/pryvd/homes/{self.name}/0; {script}")

    def put(self, name: str) -> str:
        self.files[name] = os.urandom(16).hex()
        self.shell(f"printf {self.files[name]} >{name}; sync {name}")
        return self.files[name]

    def settle(self) -> None:
        """Waits until the standby has everything, and checks the live files."""

        def current() -> dict[str, Any] | None:
            instance = self.instance()
            is_current = int(instance["standby"].get("momentMs", 0)) > since and instance["standby"].get("inSync", False) == (self.name == "mirrored")
            return instance if is_current and instance["state"] == "healthy" else None

        since = time.time() * 1000
        instance = until(f"the {self.name} standby is current", current)
        self.home, self.standby = (next(one for one in self.machines if one.name == name) for name in (instance["node"], instance["standby"]["node"]))
        assert {name: self.shell(f"cat {name}") for name in self.files} == self.files

    def copies(self, **wanted: str) -> list[str]:
        listed = json.loads(self.any.pryvd("data", "list", f"{self.name}/0", "-o", "json"))["copies"]
        return [copy["id"] for copy in listed if wanted.items() <= copy.items()]

    def read(self, copy: str, name: str) -> str | None:
        target = Path(f"{self.name}-{copy}")
        target.unlink(missing_ok=True)
        return target.read_text() if attempt(*self.any.command("cp", f"{self.name}/0:{name}", target, "--from", copy)).returncode == 0 else None

    def has_alert(self, code: str) -> bool:
        return f"{self.name}/0" in json.dumps(find_alerts(lambda *words: attempt(*self.any.command(*words, seconds=30)), code))


def keeps_points_that_can_be_opened_and_restored(service: Service) -> None:
    before = service.copies(role="history")
    old = service.put("row")
    point = until("a point has the file", lambda: [one for one in service.copies(role="history") if one not in before and service.read(one, "row") == old], interval=2)[0]
    moment = time.time()
    until("the next second begins", lambda: time.time() > int(moment) + 2)
    service.put("row")
    service.settle()
    service.any.pryvd("cp", f"{service.name}/0:row", f"{service.name}-at", "--at", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment + 1)))
    assert Path(f"{service.name}-at").read_text() == old
    service.any.pryvd("data", "restore", point, "--yes")
    service.files["row"] = old


def keeps_both_versions_of_rotten_data(service: Service) -> None:
    good = service.put("photo")
    service.settle()
    service.home.shell(f"sync -f {service.home.data}")
    service.settle()
    flip_in_image(service.home.disk, good.encode())
    service.any.pryvd("var", "set", "pryvd.standby.scrub=1s")
    [copy, *_] = until("the earlier state is kept", lambda: service.copies(reason="diverged"), interval=1)
    assert service.read(copy, "photo") == good
    until("the alert is raised", lambda: service.has_alert("copy_damaged"), interval=1)
    service.put("photo")


def survives_what_a_service_does_to_the_marker(service: Service) -> None:
    for name in (".pryvd-point", ".pryvd-in-image", ".pryvd-unnamed-1"):
        service.put(name)
    until("a point has these files", lambda: any(service.read(one, name) == service.files[name] for one in service.copies(role="history")[:1] + service.copies(role="history")[-1:]), interval=2)
    for change in (f"rm {MARKER}", f"echo nonsense >{MARKER}", f"rm {MARKER}; mkdir {MARKER} {MARKER}.tmp"):
        service.shell(change)
        service.any.pryvd("component", "restart", service.name, "--yes")
        service.settle()


def is_reused_by_a_move(service: Service) -> None:
    service.put("moved")
    service.any.pryvd("component", "move", f"{service.name}/0", "--to", service.standby.name)


def takes_over(service: Service) -> None:
    service.put("last")
    service.settle()
    service.shell(f"echo nonsense >{MARKER}; sync {MARKER}")
    service.home.cut_power()
    until("the standby takes over", lambda: service.instance().get("node") == service.standby.name)
    service.home.power_on()


def is_discarded_with_its_component(service: Service) -> None:
    service.any.pryvd("component", "delete", service.name, "--purge", "--yes")
    for machine in service.machines:
        find = f"find {machine.data}/pryvd/homes/{service.name} -maxdepth 2 || true"
        with contextlib.suppress(AssertionError):
            until("nothing is left", lambda: not machine.shell(find), seconds=30)
        assert not machine.shell(find), machine.shell(find)


STEPS = [keeps_points_that_can_be_opened_and_restored, keeps_both_versions_of_rotten_data, survives_what_a_service_does_to_the_marker, is_reused_by_a_move, takes_over]


def main() -> None:
    steps, folder = [step for step in STEPS if step.__name__ in (sys.argv[1:] or [step.__name__])], Path(f"/tmp/pryvd-contract-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines: list[Machine] = [XfsMachine(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        create_cluster(machines)
        services = [Service(machines, name) for name in KINDS]
        for step in [*steps, is_discarded_with_its_component]:
            say(step.__name__)
            for service in services:
                service.settle()
            if step is takes_over:
                for service in services:
                    service.settle()
                    step(service)
            else:
                with ThreadPoolExecutor() as pool:
                    list(pool.map(step, services))
            machines[0].pryvd("var", "set", "pryvd.standby.scrub=0s")
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print(f"{len(KINDS) * (len(steps) + 1)} passed, 0 failed, 0 skipped")


main()
