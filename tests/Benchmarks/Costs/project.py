"""A mirrored project with many files and a database that commits throughout, on three machines."""

import itertools
import json
import math
import os
import shutil
import time
from pathlib import Path
from typing import Any, NamedTuple

from meter import MIB, MeteredMachine

from lab import create_cluster, say, until

FULL_BYTES, FULL_FILES = 10**10, 500_000
PAGE, PHOTO_BYTES = 4096, 4 * MIB
MIN_FREE_BYTES = 2 * 10**9
# Copying all data may take this long at full size.
COPY_SECONDS = 3600


class Commit(NamedTuple):
    token: str
    started: float
    ended: float


class Project:
    def __init__(self, scale: float) -> None:
        self.bytes, self.files, self.versions = int(FULL_BYTES * scale), int(FULL_FILES * scale), itertools.count()
        disk_gb = math.ceil((self.bytes + max(self.bytes / 3, MIN_FREE_BYTES)) / 2**30)
        self.machines = [MeteredMachine(number, disk_gb) for number in (1, 2, 3)]
        self.report = Path("commits").resolve()
        self.report.touch()
        self.report.chmod(0o666)
        self.service = Path(shutil.copy(Path(__file__).with_name("ledger.py"), ".")).resolve()
        # The intervals whose commits a restore has undone.
        self.undone: list[tuple[float, float]] = []
        self.settings: dict[str, object] = {}

    def create(self) -> None:
        create_cluster(list(self.machines))
        self.deploy()
        self.home = self.named(self.instance()["node"])
        say(f"writing {self.bytes / 1e9:g} GB in {self.files} files")
        photos = (self.bytes - self.files * PAGE) // PHOTO_BYTES
        for number in range(self.files):
            folder = self.folder / ("photos" if number < photos else f"previews/{number // 10_000}/{number // 100 % 100}")
            folder.mkdir(parents=True, exist_ok=True)
            (folder / f"{number}.jpg").write_bytes(os.urandom(PHOTO_BYTES if number < photos else PAGE))

    @property
    def any(self) -> MeteredMachine:
        return next(machine for machine in self.machines if machine.pid)

    @property
    def folder(self) -> Path:
        return self.home.path(self.home.data / "pryvd/homes/ledger/0")

    def named(self, name: str) -> MeteredMachine:
        return next(machine for machine in self.machines if machine.name == name)

    def deploy(self, *options: str, **settings: object) -> None:
        self.settings |= settings
        command = ["/usr/bin/python3", "-S", str(self.service), str(self.report), str(next(self.versions))]
        spec = {"component": "ledger", "command": command} | self.settings
        self.any.pryvd("component", "apply", "-", "--yes", *options, text=json.dumps(spec))

    def instance(self) -> dict[str, Any]:
        # A machine that has just returned knows only the state from before.
        machine = min((machine for machine in self.machines if machine.pid), key=lambda machine: machine.pid)
        [instance] = machine.api("Components/GetComponent", name="ledger").get("component", {}).get("instances", [{}])
        return instance | {"standby": instance.get("standby") or {}}

    def is_in_sync(self, since: float = 0) -> bool:
        instance = self.instance()
        standby = instance["standby"]
        if instance.get("state") != "healthy" or not standby.get("inSync") or int(standby.get("momentMs", 0)) < since * 1000:
            return False
        self.home, self.standby = self.named(instance["node"]), self.named(standby["node"])
        [self.third] = set(self.machines) - {self.home, self.standby}
        return bool(self.home.pid and self.standby.pid)

    def await_sync(self) -> float:
        """Returns the seconds that it took."""
        since = time.time()
        until("the standby is in sync", lambda: self.is_in_sync(since), COPY_SECONDS)
        return time.time() - since

    def commits(self, since: float = 0) -> list[Commit]:
        lines = (line.split() for line in self.report.read_text().splitlines(keepends=True) if line.endswith("\n"))
        return [Commit(token, float(started), float(ended)) for token, started, ended in lines if float(ended) > since]

    def await_commit(self) -> None:
        since = time.time()
        until("the service commits", lambda: self.commits(since), COPY_SECONDS)

    def downtime(self, since: float) -> float:
        self.await_commit()
        return max(later - earlier for earlier, later in itertools.pairwise([since, *(commit.ended for commit in self.commits(since))]))

    def history(self) -> list[str]:
        copies = json.loads(self.any.pryvd("data", "list", "ledger/0", "-o", "json"))["copies"]
        return [copy["id"] for copy in copies if copy["role"] == "history"]

    def is_checking(self) -> bool:
        """Whether the sender still looks for changes behind its mount."""
        lines = self.home.shell(f"grep -h 'check for changes behind' {self.home.data}/pryvd/mirrors/ledger*/log || true").splitlines()
        return bool(lines) and "continues" in lines[-1]

    def settle(self) -> None:
        """Waits until nothing is under way, and checks that every reported commit exists."""

        def is_quiet() -> bool:
            jobs = self.any.api("Jobs/ListJobs").get("jobs", [])
            is_complete = all(json.dumps(machine.api("Nodes/ListNodes")).count('"state": "ready"') == 3 for machine in self.machines)
            return is_complete and all(job["state"] in ("done", "failed", "cancelled") for job in jobs)

        until("all nodes are back and idle", is_quiet, COPY_SECONDS)
        self.await_sync()
        self.await_commit()
        expected = {commit.token for commit in self.commits() if not any(start < commit.ended < end for start, end in self.undone)}
        query = f"sqlite3 -readonly -cmd '.timeout 60000' {self.home.data}/pryvd/homes/ledger/0/ledger.db 'select token from ledger'"
        lost = expected - set(self.home.shell(query).split())
        assert not lost, f"{len(lost)} commits are lost"
