"""One project for each column of the tables, and the record of the writes that it has acknowledged."""

import abc
import contextlib
import http.client
import itertools
import threading
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from lab import Machine, run

WRITE_INTERVAL = 0.5
FILES_IMAGE = "localhost/files:1"
# The name of the process is outside the volume, and changes with each start.
SERVER = "cat /proc/sys/kernel/random/uuid >/process; exec httpd -f -h /www"
# Each entry needs a new block, so it fails on a full disk.
APPEND = """#!/bin/sh -e
printf "%4096s" "$QUERY_STRING." | dd bs=4096 of=/data/ledger oflag=append conv=notrunc,fsync status=none
printf 'Content-Type: text/plain\\r\\n\\r\\nstored by %s' "$(cat /process)"
"""
# Stores a number, and returns a name of the server's process. Raises OSError unless the write was acknowledged.
Store = Callable[[int], str]


@dataclass(frozen=True)
class Write:
    number: int
    sent: float
    acknowledged: float
    process: str


class Ledger(abc.ABC):
    def __init__(self, name: str) -> None:
        self.name = name
        self.writes: list[Write] = []
        # Writes that an earlier fault was allowed to lose.
        self._forgiven: set[int] = set()
        self._numbers = itertools.count()

    @abc.abstractmethod
    def prepare(self, machine: Machine) -> dict[str, Any]:
        """Creates the image, and returns the compose file."""

    @abc.abstractmethod
    def connect(self, machine: Machine) -> contextlib.AbstractContextManager[Store]: ...

    @abc.abstractmethod
    def read(self, machine: Machine) -> set[int]: ...

    @abc.abstractmethod
    def delete_data(self, machine: Machine) -> None: ...

    @abc.abstractmethod
    def move_to(self, machine: Machine) -> None: ...

    def start_clients(self, machines: list[Machine]) -> None:
        """Each machine has a client of its own, so a copy that is cut off still gets writes."""
        for machine in machines:
            threading.Thread(target=self._write_from, args=[machine], daemon=True).start()

    def _write_from(self, machine: Machine) -> None:
        while True:
            with contextlib.suppress(OSError):
                machine.join_network()
                with self.connect(machine) as store:
                    for number in self._numbers:
                        sent = time.time()
                        process = store(number)
                        self.writes.append(Write(number, sent, time.time(), process))
                        time.sleep(WRITE_INTERVAL)
            time.sleep(WRITE_INTERVAL)

    def since(self, moment: float) -> list[Write]:
        return [write for write in list(self.writes) if write.sent > moment]

    def find_newly_lost(self, machine: Machine) -> list[Write]:
        expected = list(self.writes)
        known = self.read(machine) | self._forgiven
        lost = [write for write in expected if write.number not in known]
        self._forgiven.update(write.number for write in lost)
        return lost

    def had_two_writers(self, moment: float) -> bool:
        """Whether a process acknowledged a write that was sent after a newer process had acknowledged one."""
        first: dict[str, float] = {}
        for write in list(self.writes):
            first.setdefault(write.process, write.acknowledged)
        return any(first[write.process] < other < write.sent for write in self.since(moment) if write.process in first for other in first.values())

    def execute(self, machine: Machine, *command: str) -> str:
        return machine.pryvd("exec", "-T", f"{self.name}/store", "--", *command)


class FileLedger(Ledger):
    """Appends each number to a file, and flushes it."""

    def __init__(self, name: str, port: int, **protection: str) -> None:
        super().__init__(name)
        self._port, self._protection = port, protection

    def prepare(self, machine: Machine) -> dict[str, Any]:
        if not Path("image").exists():
            run("sh", "-ec", "mkdir -p image/bin image/www/cgi-bin; cp /bin/busybox image/bin; image/bin/busybox --install image/bin")
            Path("image/www/cgi-bin/append").write_text(APPEND)
            run("sh", "-ec", "chmod +x image/www/cgi-bin/append; tar -C image -cf image.tar .")
            machine.import_image(FILES_IMAGE, "image.tar")
        service = {"image": FILES_IMAGE, "command": ["sh", "-c", SERVER], "stop_signal": "SIGKILL", "restart": "always",
                   "ports": [f"{self._port}:80"], "volumes": ["data:/data"]}
        return {"name": self.name, "x-pryvd": self._protection, "services": {"store": service}, "volumes": {"data": {}}}

    @contextlib.contextmanager
    def connect(self, machine: Machine) -> Iterator[Store]:
        def store(number: int) -> str:
            with contextlib.closing(http.client.HTTPConnection(machine.address, self._port, timeout=3)) as connection:
                with contextlib.suppress(http.client.HTTPException):
                    connection.request("GET", f"/cgi-bin/append?{number}")
                    if process := connection.getresponse().read().decode().partition("stored by ")[2]:
                        return process
            raise OSError("the write has failed")

        yield store

    def read(self, machine: Machine) -> set[int]:
        return {int(word[:-1]) for word in self.execute(machine, "sh", "-c", "tr -s ' ' </data/ledger").split() if word.endswith(".")}

    def delete_data(self, machine: Machine) -> None:
        self.execute(machine, "rm", "/data/ledger")

    def move_to(self, machine: Machine) -> None:
        machine.pryvd("component", "move", f"{self.name}/0", "--to", machine.name)


class TiedLedger(FileLedger):
    """Also mounts a file of its node."""

    def prepare(self, machine: Machine) -> dict[str, Any]:
        file = super().prepare(machine)
        file["services"]["store"]["volumes"].append("/etc/hosts:/machine:ro")
        return file


class StatelessLedger(FileLedger):
    """Has no volume, so only its downtime and its number of writers count."""

    def prepare(self, machine: Machine) -> dict[str, Any]:
        file = super().prepare(machine)
        file["services"]["store"] |= {"volumes": [], "tmpfs": ["/data"]}
        return file | {"volumes": {}}

    def find_newly_lost(self, machine: Machine) -> list[Write]:
        return []


class PostgresLedger(Ledger):
    def prepare(self, machine: Machine) -> dict[str, Any]:
        image, volume = machine.import_postgres(str(max(Path("/usr/lib/postgresql").glob("*/bin"))))
        Path(self.name, "schema.sql").write_text("create table ledger (number int)")
        service = {"image": image, "x-pryvd": {"replicas": 3}, "restart": "always",
                   "environment": {"POSTGRES_USER": "shop", "POSTGRES_PASSWORD": "secret"},
                   "volumes": [f"data:{volume}", "./schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro"]}
        return {"name": self.name, "services": {"store": service}, "volumes": {"data": {}}}

    @contextlib.contextmanager
    def connect(self, machine: Machine) -> Iterator[Store]:
        # Listing the faults must work without the database's driver.
        import history
        import psycopg2

        def store(number: int) -> str:
            cursor.execute("insert into ledger values (%s) returning pg_postmaster_start_time()::text", [number])
            return str(cursor.fetchone()[0])

        try:
            with contextlib.closing(history.connect(machine.resolve(f"store.{self.name}.internal"))) as connection, connection.cursor() as cursor:
                yield store
        except psycopg2.Error as failure:
            raise OSError("the write has failed") from failure

    def read(self, machine: Machine) -> set[int]:
        return set(map(int, self.execute(machine, "psql", "-U", "shop", "-Atc", "table ledger").split()))

    def delete_data(self, machine: Machine) -> None:
        self.execute(machine, "psql", "-U", "shop", "-c", "delete from ledger")

    def move_to(self, machine: Machine) -> None:
        machine.pryvd("component", "switchover", f"{self.name}/store", "--to", machine.name)


@dataclass(frozen=True)
class Site:
    """A cluster size, and the projects that are measured together on it."""

    size: int
    # The keys are the headings of the columns.
    create_ledgers: Callable[[], dict[str, Ledger]]


THREE_MACHINES = Site(3, lambda: {
    "backups only": FileLedger("plain", 8081, standby="none"),
    "standby: 1m": FileLedger("synced", 8082, standby="1m", home="standby"),
    "standby: continuous": FileLedger("mirrored", 8083, standby="continuous"),
    "replicated PostgreSQL": PostgresLedger("replicated"),
})
# These files have no key of pryvd.
ONE_MACHINE = Site(1, lambda: {"one machine": FileLedger("alone", 8081)})
TWO_MACHINES = Site(2, lambda: {"two machines": FileLedger("mirrored", 8081)})
OTHER_PROJECTS = Site(3, lambda: {"needs its machine": TiedLedger("tied", 8081), "has no data": StatelessLedger("stateless", 8082)})
