#!/usr/bin/python3
"""Tests what the copies of a project contain and cost, on one machine and then on two. Requires root."""

import json
import re
import shutil
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parents[1] / "postgres"))
from lab import Machine, attempt, create_cluster, enter, run, say, until

IMAGE = "localhost/files:1"
FIRST_FREQUENT_BACKUP = 240


class Contents:
    def __init__(self, first: Machine, second: Machine) -> None:
        self.first, self.second = first, second
        create_cluster([first])
        run("sh", "-ec", "mkdir -p image/bin image/thumbs; cp /bin/busybox image/bin; image/bin/busybox --install image/bin")
        run("sh", "-ec", "touch image/thumbs/seed; tar -C image -cf image.tar .")
        first.import_image(IMAGE, "image.tar", "VOLUME /thumbs")
        first.pryvd("backup", "setup", Path("repository").resolve())
        self.deploy("photos", is_cache=False)
        self.deploy("large", is_cache=False, standby="none")
        self.shell("photos", "head -c 48000000 /dev/urandom >/data/album; echo small >/thumbs/one")
        self.shell("large", "head -c 500000000 /dev/zero >/data/film")

    def write_file(self, name: str, is_cache: bool, **keys: str) -> Path:
        service = {"image": IMAGE, "command": ["sleep", "100000"], "stop_signal": "SIGKILL", "restart": "always"}
        services = {"web": service | {"volumes": ["data:/data", "thumbs:/thumbs"]}, "reader": service | {"volumes": ["thumbs:/thumbs:ro"]}}
        file = Path(name, "compose.yaml")
        file.parent.mkdir(exist_ok=True)
        file.write_text(json.dumps({"name": name, "x-pryvd": keys, "services": services, "volumes": {"data": {}, "thumbs": {"x-pryvd": {"cache": is_cache}}}}))
        return file

    def with_engine(self, *arguments: object) -> list[object]:
        return ["env", f"PRYVD_CONTAINER_ENGINE={self.first.folder}/engine.sock", *self.first.command(*arguments)]

    def deploy(self, name: str, is_cache: bool, **keys: str) -> None:
        run(*self.with_engine("component", "apply", self.write_file(name, is_cache, **keys), "--yes"))

    def plan(self) -> str:
        result = attempt(*self.with_engine("component", "plan", "photos/compose.yaml"))
        return " ".join((result.stdout + result.stderr).split())

    def shell(self, name: str, script: str, service: str = "web") -> str:
        return self.first.pryvd("exec", "-T", f"{name}/{service}", "--", "sh", "-ec", script)

    def show(self, name: str) -> str:
        return " ".join(self.first.pryvd("show", name).split())

    def json(self, *arguments: str) -> Any:
        return json.loads(self.first.pryvd(*arguments, "-o", "json"))

    def find(self, machine: Machine, folder: str, name: str) -> list[str]:
        return machine.shell(f"find {machine.data}/pryvd/{folder} -name {name} 2>/dev/null || true").split()

    def a_volume_that_becomes_a_cache_keeps_its_files_and_leaves_the_backups(self) -> None:
        self.write_file("photos", is_cache=True)
        assert "thumbs becomes a cache" in self.plan(), self.plan()
        self.deploy("photos", is_cache=True)
        self.shell("photos", "touch /thumbs/two")
        assert self.shell("photos", "ls /thumbs; ! touch /thumbs/three", "reader").split() == ["one", "seed", "two"]
        self.first.pryvd("backup", "create", "photos")
        self.first.pryvd("backup", "restore", "photos/0", "--to", Path("restored").resolve())
        names = {path.name for path in Path("restored").rglob("*")}
        assert "album" in names and not names & {"one", "two"}, names

    def a_restore_test_samples_a_large_backup_and_finds_damage(self) -> None:
        assert "was restored and healthy" in self.test_restore()
        self.first.pryvd("var", "set", "pryvd.backup.test_max_mb=32")
        assert re.search(r"not started, because a test downloads at most 32 ?MiB.* are intact", said := self.test_restore()), said

        packs = {pack: pack.read_bytes() for pack in Path("repository/data").glob("*/*")}
        largest = max(packs, key=lambda pack: len(packs[pack]))
        largest.unlink()
        assert "the restore test of photos failed" in self.test_restore(), "a missing pack is found also outside the sample"
        for pack, content in packs.items():
            pack.write_bytes(bytes([content[0] ^ 1]) + content[1:])
        assert "the restore test of photos failed" in self.test_restore(), "the sample is read"
        for pack, content in packs.items():
            pack.write_bytes(content)

    def test_restore(self) -> str:
        def last() -> int:
            return max((job["id"] for job in self.json("job", "list")["jobs"] if job["kind"] == "test-restore"), default=0)

        previous = last()
        self.first.pryvd("var", "set", "pryvd.backup.test=8s")
        until("a test starts", lambda: last() > previous, interval=1)
        self.first.pryvd("var", "set", "pryvd.backup.test=7d")
        watched = attempt(*self.first.command("job", "watch", last()))
        said = watched.stdout + watched.stderr
        say(said.splitlines()[-1])
        return said

    def show_tells_frequent_from_scheduled_backups(self) -> None:
        self.shell("photos", "touch /data/late")
        for name, sentence in [("large", "only the scheduled backups, because its disk has too little free space"), ("photos", "are backed up every 4 min")]:
            until(f"show says of {name}: {sentence}", lambda: sentence in self.show(name), FIRST_FREQUENT_BACKUP + 90, interval=5)
        self.first.pryvd("backup", "restore", "photos/0", "--to", Path("frequent").resolve())
        assert list(Path("frequent").rglob("late")), "the newest backup is a frequent one"
        assert not [need for need in self.first.api("Cluster/GetStatus").get("needs", []) if need["code"] == "backup_failed"]

    def the_plan_gives_the_size_of_the_copy_and_its_history(self) -> None:
        self.second.start()
        self.second.join(self.first)
        needs = r"The second copy of photos needs about 4\d(\.\d)? ?MiB of disk space on another node\. Its history also needs"
        until("the plan adds a copy", lambda: re.search(needs, self.plan()), 30, interval=2)
        self.deploy("photos", is_cache=True)
        until("the standby has the data", lambda: self.find(self.second, "homes", "album"), interval=1)
        until("show gives the size", lambda: re.search(needs, self.show("photos")), interval=2)

    def a_cache_is_not_mirrored_and_starts_empty_elsewhere(self) -> None:
        self.shell("photos", "touch /thumbs/mirrored-not /data/mirrored")
        self.first.pryvd("move", "photos", "--to", self.second.name, "--yes")
        assert self.shell("photos", "ls /thumbs /data/mirrored").split() == ["/data/mirrored", "/thumbs:", "seed"]
        assert not self.find(self.second, "", "mirrored-not")
        until("the old node deletes its cache", lambda: not self.find(self.first, "", "mirrored-not"), interval=1)

    def a_volume_that_is_no_cache_any_more_returns_to_the_mirror(self) -> None:
        self.shell("photos", "touch /thumbs/wanted")
        self.deploy("photos", is_cache=False)
        self.first.pryvd("move", "photos", "--to", self.first.name, "--yes")
        assert self.shell("photos", "ls /thumbs").split() == ["seed", "wanted"]


STEPS: list[Callable[[Contents], None]] = [
    Contents.a_volume_that_becomes_a_cache_keeps_its_files_and_leaves_the_backups,
    Contents.a_restore_test_samples_a_large_backup_and_finds_damage,
    Contents.show_tells_frequent_from_scheduled_backups,
    Contents.the_plan_gives_the_size_of_the_copy_and_its_history,
    Contents.a_cache_is_not_mirrored_and_starts_empty_elsewhere,
    Contents.a_volume_that_is_no_cache_any_more_returns_to_the_mirror,
]


def main() -> bool:
    folder = Path(f"/tmp/pryvd-contents-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines, failed = [Machine(number, disk_gb=4) for number in (1, 2)], 0
    try:
        site = Contents(*machines)
        for step in STEPS:
            say(step.__name__)
            try:
                step(site)
            except AssertionError as failure:
                failed += 1
                say(f"FAILED {step.__name__}: {failure}\n{site.show('photos')}")
    finally:
        for machine in machines:
            machine.keep_logs()
    if not failed:
        shutil.rmtree(folder)
    print(f"{len(STEPS) - failed} passed, {failed} failed, 0 skipped")
    return bool(failed)


sys.exit(main())
