#!/usr/bin/env python3
"""Times backups beside plain restic, and a small restore in a large project. Fails if a limit is exceeded. Requires root."""

import argparse
import json
import math
import os
import shutil
import statistics
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from meter import MIB, SECTOR, MeteredMachine

from lab import create_cluster, enter, run, say, until

SMALL_FILES, SMALL_BYTES, PHOTOS, PHOTO_BYTES = 500, 4096, 20, 4 * MIB
BYSTANDERS, FILES_PER_FOLDER = 30_000, 100
MAX_EXTRA_SECONDS, MAX_WRITTEN_PERCENT, MAX_SYNC_SECONDS = 2, 5, 20
COPY_SECONDS = 1800


def timed(work: Callable[[], object]) -> float:
    started = time.monotonic()
    work()
    return time.monotonic() - started


def write_files(folder: Path, count: int, size: int) -> None:
    for number in range(count):
        below = folder / str(number // 10_000) / str(number // FILES_PER_FOLDER % 100)
        if number % FILES_PER_FOLDER == 0:
            below.mkdir(parents=True)
        (below / f"{number}.jpg").write_bytes(os.urandom(size))


class Service:
    """Appends to a log twice a second, and writes nothing else."""

    def __init__(self, machines: list[MeteredMachine], name: str) -> None:
        self.machines, self.name = machines, name
        self.pryvd = machines[0].pryvd
        self.deploy()

    def deploy(self, **settings: str) -> None:
        command = ["sh", "-c", 'while date >>"$PRYVD_DATA/log"; do sleep 0.5; done']
        spec = {"component": self.name, "command": command, "update": {"healthy_for": "0s"}} | settings
        self.pryvd("component", "apply", "-", "--yes", text=json.dumps(spec))

    def instance(self) -> dict[str, Any]:
        return self.machines[0].api("Components/GetComponent", name=self.name)["component"]["instances"][0]

    @property
    def folder(self) -> Path:
        node = self.instance()["node"]
        [home] = (machine for machine in self.machines if machine.name == node)
        return home.path(home.data / f"pryvd/homes/{self.name}/0")

    def await_sync(self) -> None:
        def is_in_sync() -> bool:
            standby = self.instance().get("standby") or {}
            return bool(standby.get("inSync")) and int(standby.get("momentMs", 0)) >= since * 1000

        since = time.time()
        until("the standby is in sync", is_in_sync, COPY_SECONDS)

    def history(self) -> set[str]:
        copies = json.loads(self.pryvd("data", "list", f"{self.name}/0", "-o", "json"))["copies"]
        return {copy["id"] for copy in copies if copy["role"] == "history"}

    def delete(self) -> None:
        self.pryvd("component", "delete", self.name, "--purge", "--yes")


class Benchmark:
    def __init__(self, rounds: int) -> None:
        self.rounds = rounds
        self.machines = [MeteredMachine(number, disk_gb=12) for number in (1, 2, 3)]
        self.rows: list[tuple[str, float, float, str]] = []

    def record(self, what: str, value: float, limit: float, unit: str) -> None:
        self.rows.append((what, value, limit, unit))
        say(f"{what}: {value:.2f} {unit}, at a load of {os.getloadavg()[0]:.1f}")

    def written(self) -> list[int]:
        for machine in self.machines:
            machine.shell(f"sync -f {machine.data}")
        return [int(machine.statistics.read_text().split()[6]) * SECTOR for machine in self.machines]

    def back_up(self, scale: int, is_mirrored: bool) -> None:
        """Both sides save equal files to a folder. Plain restic reads a copy, and no mirror."""
        name = f"{'mirrored' if is_mirrored else 'plain'}-{scale}"
        service, files = Service(self.machines, name), Path(name).resolve()
        write_files(files / "previews", SMALL_FILES * scale, SMALL_BYTES)
        write_files(files / "photos", PHOTOS * scale, PHOTO_BYTES)
        shutil.copytree(files, service.folder / "files")
        if is_mirrored:
            service.deploy(standby="continuous")
            service.await_sync()
        size = scale * (SMALL_FILES * SMALL_BYTES + PHOTOS * PHOTO_BYTES)
        title = f"{'mirror' if is_mirrored else 'folder'} with {SMALL_FILES * scale} files and {size // MIB} MiB"
        ours, plain, written = [], [], []
        for _ in range(1 + self.rounds):
            before = self.written()
            ours.append(timed(lambda: service.pryvd("backup", "create", name)))
            written.append(max(now - earlier for earlier, now in zip(before, self.written())))
            plain.append(timed(lambda: run("restic", "backup", files)))
        self.record(f"first backup of a {title}", ours[0], math.inf, f"s, restic {plain[0]:.2f} s")
        restic = statistics.median(plain[1:])
        self.record(f"unchanged backup of a {title}", statistics.median(ours[1:]), restic + MAX_EXTRA_SECONDS, f"s, restic {restic:.2f} s")
        self.record("written by it to the busiest disk", 100 * max(written[1:]) / size, MAX_WRITTEN_PERCENT, "% of the data")
        service.delete()
        shutil.rmtree(files)

    def backups(self, scales: list[int]) -> None:
        os.environ.update(RESTIC_REPOSITORY=str(Path("plain").resolve()), RESTIC_PASSWORD="benchmark")
        run("restic", "init")
        self.machines[0].pryvd("backup", "setup", Path("repository").resolve(), "--schedule", "none")
        for scale in scales:
            self.back_up(scale, is_mirrored=False)
            self.back_up(scale, is_mirrored=True)

    def restore(self, scale: int) -> None:
        service = Service(self.machines, f"album-{scale}")
        write_files(service.folder / "previews", BYSTANDERS * scale, 100)
        documents = [service.folder / f"previews/{number}/0/{number * 10_000}.jpg" for number in range(3)]
        contents = [document.read_bytes() for document in documents]
        service.deploy(standby="continuous")
        service.await_sync()
        until("the history has a point", service.history, COPY_SECONDS, 1)
        moment = math.ceil(time.time())
        until("that second has passed", lambda: time.time() > moment + 1)
        for document in documents:
            document.write_bytes(b"overwritten")
        at = time.strftime("%FT%TZ", time.gmtime(moment))
        title = f"restore of 3 files beside {BYSTANDERS * scale}"
        self.record(title, timed(lambda: service.pryvd("component", "restore", service.name, "--at", at, "--yes")), math.inf, "s")
        self.record("in sync after it", timed(service.await_sync), MAX_SYNC_SECONDS, "s")
        assert [document.read_bytes() for document in documents] == contents
        service.delete()

    def restores(self, scales: list[int]) -> None:
        for scale in scales:
            self.restore(scale)


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scales", type=int, nargs="+", default=[1, 10], help="1 is the usual size")
    parser.add_argument("--only", choices=("restores", "backups"))
    parser.add_argument("--rounds", type=int, default=3, help="how many unchanged backups are timed")
    options = parser.parse_args()
    enter(folder := Path(f"/var/tmp/pryvd-backup-costs-{time.time_ns() // 1000}"))
    say(f"logs in {folder}")
    benchmark = Benchmark(options.rounds)
    try:
        create_cluster(list(benchmark.machines))
        if options.only != "backups":
            benchmark.restores(options.scales)
        if options.only != "restores":
            benchmark.backups(options.scales)
    finally:
        for machine in benchmark.machines:
            machine.keep_logs()
        print("| measurement | result | limit |\n|---|---|---|")
        for what, value, limit, unit in benchmark.rows:
            print(f"| {what} | {value:.2f} {unit} | {'' if limit == math.inf else f'{limit:.4g}'}{' MISSED' * (value > limit)} |")
    if not (missed := sum(value > limit for _, value, limit, _ in benchmark.rows)):
        shutil.rmtree(folder)
    print(f"{len(benchmark.rows) - missed} passed, {missed} failed, 0 skipped")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
