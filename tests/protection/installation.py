"""A cluster with default settings and backups. All projects run on one machine, so each fault measures a whole row."""

import json
import time
from pathlib import Path
from typing import Any

from lab import TIMEOUT, Machine, create_cluster, run, until
from ledger import Ledger
from remote import on_laptop


class Installation:
    def __init__(self, machines: list[Machine], ledgers: dict[str, Ledger]) -> None:
        self.machines, self.ledgers = machines, ledgers
        self.home, *self.others = machines
        create_cluster(machines)
        for ledger in self.ledgers.values():
            self._deploy(ledger)
        self.await_writes()
        self.pryvd("backup", "setup", Path("repository").resolve())
        self.pryvd("backup", "create")
        self.backed_up = time.time()
        Path("recovery.key").write_text(self.home.shell(f"cat {self.home.data}/pryvd/recovery.key"))
        on_laptop("--socket", self.home.socket, "cluster", "recovery-file", "--recovery-key", "recovery.key")

    def _deploy(self, ledger: Ledger) -> None:
        file = Path(ledger.name, "compose.yaml")
        file.parent.mkdir()
        file.write_text(json.dumps(ledger.prepare(self.home)))
        run("env", f"PRYVD_CONTAINER_ENGINE={self.home.folder}/engine.sock", *self.home.command("component", "apply", file, "--yes"))
        ledger.start_clients(self.machines)

    def pryvd(self, *arguments: object) -> str:
        return [*self.others, self.home][0].pryvd(*arguments)

    def await_writes(self) -> None:
        started = time.time()
        for ledger in self.ledgers.values():
            until(f"{ledger.name} accepts writes", lambda: ledger.since(started), TIMEOUT)

    def gather_on(self, home: Machine) -> None:
        self.home, self.others = home, [machine for machine in self.machines if machine is not home]
        self.await_protection()
        for ledger in self.ledgers.values():
            if self._writer_of(ledger)["node"] != home.name:
                ledger.move_to(home)
        self.await_protection()
        assert {self._writer_of(ledger)["node"] for ledger in self.ledgers.values()} == {home.name}

    def await_protection(self) -> None:
        for machine in self.machines:
            until("all nodes are ready", lambda: json.dumps(machine.api("Nodes/ListNodes")).count('"state": "ready"') == len(self.machines), TIMEOUT, interval=1)
        self.await_writes()
        for ledger in self.ledgers.values():
            until(f"{ledger.name} is protected", lambda: self._is_protected(ledger), TIMEOUT, interval=1)
        until("all jobs have ended", lambda: '"running"' not in self.pryvd("job", "list", "-o", "json"), TIMEOUT, interval=1)

    def _instances_of(self, ledger: Ledger) -> list[dict[str, Any]]:
        return json.loads(self.pryvd("component", "show", ledger.name, "-o", "json"))["component"]["instances"]

    def _writer_of(self, ledger: Ledger) -> dict[str, Any]:
        return max(self._instances_of(ledger), key=lambda instance: instance["role"] == "primary")

    def _is_protected(self, ledger: Ledger) -> bool:
        instances = self._instances_of(ledger)
        if any(instance["missing"] for instance in instances):
            return False
        standby = instances[0]["standby"] or {}
        match ledger.name:
            case "synced" | "tied":
                return bool(standby.get("moment"))
            case "mirrored":
                return bool(standby.get("in_sync"))
            case "replicated":
                return [instance["in_sync"] for instance in instances if instance["role"] == "follower"] == [True, True]
        return True
