#!/usr/bin/env python3
"""Restores a mirrored service from its history, on three machines whose disks have no space for a copy. Requires root.

Usage: restores.py [STEP...]
"""

import json
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "postgres"))
from damage import flip_in_image
from lab import Machine, attempt, create_cluster, enter, say, until

SPACE_MIB, PHOTOS_MIB = 1024, 400
SMALL_FILES = 3000


class Service:
    """Its process crashes while the data folder has a file named 'broken'."""

    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.version = machines, 0
        self.deploy()
        self.settle()
        self.shell(f"head -c {PHOTOS_MIB}M /dev/urandom >photos; mkdir small; sync photos")
        self.settle()
        for machine in (self.home, self.standby):
            free = int(machine.shell(f"df -m --output=avail {machine.data} | tail -1"))
            machine.shell(f"fallocate -l {free - (SPACE_MIB if machine is self.standby else PHOTOS_MIB + 200)}M {machine.data}/other")

    @property
    def any(self) -> Machine:
        return next(machine for machine in self.machines if machine.pid)

    def deploy(self) -> None:
        self.version += 1
        command = ["sh", "-c", f'test ! -e "$PRYVD_DATA/broken" && exec sleep {10**6 + self.version}']
        spec = {"component": "album", "command": command, "standby": "continuous", "standby_after": "40s", "update": {"rollback": "data"}}
        self.any.pryvd("component", "apply", "-", "--yes", text=json.dumps(spec))

    def instance(self) -> dict[str, Any]:
        instance = self.any.api("Components/GetComponent", name="album").get("component", {}).get("instances", [{}])[0]
        return instance | {"standby": instance.get("standby") or {}}

    def shell(self, script: str) -> str:
        return self.home.shell(f"cd {self.home.data}/pryvd/homes/album/0; {script}")

    def settle(self) -> None:
        def current() -> dict[str, Any] | None:
            instance = self.instance()
            is_current = int(instance["standby"].get("momentMs", 0)) > since and instance["standby"].get("inSync")
            return instance if is_current and instance["state"] == "healthy" and not self.open_jobs() else None

        since = time.time() * 1000
        instance = until("the standby is in sync", current, seconds=180)
        self.home, self.standby = (next(one for one in self.machines if one.name == name) for name in (instance["node"], instance["standby"]["node"]))

    def open_jobs(self) -> list[Any]:
        return [job for job in self.any.api("Jobs/ListJobs").get("jobs", []) if job["state"] not in ("done", "failed", "cancelled")]

    def copies(self, **wanted: str) -> list[str]:
        listed = json.loads(self.any.pryvd("data", "list", "album/0", "-o", "json"))["copies"]
        return [copy["id"] for copy in listed if wanted.items() <= copy.items()]

    def state(self) -> str:
        return self.shell("cat note; find small -type f | sort | xargs -r cat | md5sum; head -c 2M photos | md5sum; ls")

    def change(self, note: str, files: int = 3) -> str:
        small = f"rm -r small; mkdir small; seq {files} | sed s/$/{note}/ | split -l 1 -a 4 - small/"
        self.shell(f"{small}; printf {note} | dd of=photos seek=1000 conv=notrunc status=none; printf {note} >note; sync note")
        return self.state()

    def point_with(self, note: str) -> str:
        def has_note(copy: str) -> bool:
            return attempt(*self.any.command("cp", "album/0:note", "note", "--from", copy)).returncode == 0 and Path("note").read_text() == note

        return until("a point has the change", lambda: [copy for copy in self.copies(role="history")[:1] if has_note(copy)], interval=1)[0]


def restores_and_returns_to_the_previous_data(service: Service) -> None:
    old, point = service.change("old"), service.point_with("old")
    new = service.change("new")
    output = service.any.pryvd("data", "restore", point, "--yes")
    assert service.state() == old
    [previous] = service.copies(role="history", reason="replaced")
    assert f"copy {previous}" in output, output
    service.any.pryvd("data", "restore", previous, "--yes")
    assert service.state() == new


def rolls_back_an_update(service: Service) -> None:
    old = service.change("first")
    service.deploy()
    service.change("second")
    service.settle()
    service.any.pryvd("component", "rollback", "album", "--data", "--yes")
    assert service.state() == old


def undoes_a_restore_that_does_not_start(service: Service) -> None:
    service.shell("touch broken")
    service.change("broken")
    point = service.point_with("broken")
    service.shell("rm broken")
    good = service.change("good")
    result = attempt(*service.any.command("data", "restore", point, "--yes", seconds=300))
    assert "has its previous data again" in result.stdout + result.stderr, result
    assert service.state() == good


def undoes_a_restore_without_its_standby(service: Service) -> None:
    """The data folder's own history needs free space."""
    def job() -> dict[str, Any]:
        return max((job for job in service.home.api("Jobs/ListJobs")["jobs"] if job["kind"] == "restore"), key=lambda job: int(job["id"]))

    service.home.shell(f"rm -f {service.home.data}/other")
    service.shell("touch broken")
    service.change("lonely")
    point = service.point_with("lonely")
    service.shell("rm broken")
    good = service.change("newest")
    service.home.pryvd("data", "restore", point, "--yes", "--detach")
    until("the data is restored", lambda: job()["step"] == "start", interval=0.05)
    service.standby.cut_power()
    until("the job has ended", lambda: job()["state"] != "running", seconds=300)
    assert "has its previous data again" in job()["message"], job()
    until("the service runs", lambda: service.instance()["state"] == "healthy")
    assert service.state() == good
    service.standby.power_on()


def repairs_a_block_that_the_disk_has_changed(service: Service) -> None:
    """Only a small project is compared during the restore."""
    service.shell("truncate -s 2M photos")
    content = os.urandom(16).hex()
    service.shell(f"printf {content} >table; sync table")
    service.change("intact")
    point = service.point_with("intact")
    service.home.shell(f"sync -f {service.home.data}")
    flip_in_image(service.home.disk, content.encode())
    service.any.pryvd("data", "restore", point, "--yes")
    service.home.shell(f"sync -f {service.home.data}")
    service.home.cut_power()
    service.home.power_on()
    service.settle()
    assert service.shell("cat table") == content


def repairs_a_large_project_in_the_background(service: Service) -> None:
    content = os.urandom(16).hex()
    service.shell(f"printf {content} >ledger; sync ledger")
    service.change("whole")
    point = service.point_with("whole")
    service.home.shell(f"sync -f {service.home.data}")
    flip_in_image(service.home.disk, content.encode())
    service.any.pryvd("data", "restore", point, "--yes")
    until("the repair is reported", lambda: "'ledger' differed from the restored state" in service.any.pryvd("alert", "list", "-o", "json").replace("\\u0027", "'"), 180, 1)
    until("the file is repaired", lambda: service.shell("cat ledger") == content)


def restore_beside_damage(service: Service, name: str, is_standby_damaged: bool) -> tuple[str, str]:
    """Restores one block of a large project, while another block of its 4 MiB is damaged. Returns that block's text and the output."""
    content = os.urandom(16).hex()
    service.shell(f"printf {content} | dd of=photos bs=1M seek=3 conv=notrunc,fsync status=none")
    service.change(f"{name}-wanted")
    point = service.point_with(f"{name}-wanted")
    service.change(f"{name}-later")
    machine = service.standby if is_standby_damaged else service.home
    machine.shell(f"sync -f {machine.data}")
    flip_in_image(machine.disk, content.encode())
    photos = "0.standby/mirrored/photos" if is_standby_damaged else "0/photos"
    machine.shell(f"dd if={machine.data}/pryvd/homes/album/{photos} iflag=nocache count=0 status=none")
    return content, service.any.pryvd("data", "restore", point, "--yes")


def repairs_damage_beside_a_restored_block(service: Service) -> None:
    content, output = restore_beside_damage(service, "beside", is_standby_damaged=False)
    assert "Blocks differed" in output, output
    service.settle()
    assert service.shell("dd if=photos bs=32 skip=98304 count=1 iflag=nocache status=none") == content


def keeps_the_live_blocks_if_the_standby_is_damaged(service: Service) -> None:
    service.home.shell(f"rm -f {service.home.data}/other")
    before = service.copies(role="history", reason="replaced", node=service.home.name)
    content, output = restore_beside_damage(service, "wrong", is_standby_damaged=True)
    assert "Blocks differed" in output, output
    [kept] = set(service.copies(role="history", reason="replaced", node=service.home.name)) - set(before)
    service.any.pryvd("cp", "album/0:photos", "photos", "--from", kept)
    with open("photos", "rb") as photos:
        assert os.pread(photos.fileno(), len(content), 3 << 20) == content.encode()
    Path("photos").unlink()


def copies_a_file_from_the_history_across_a_move(service: Service) -> None:
    service.change("copied")
    point, expected = service.point_with("copied"), service.shell("md5sum <photos")
    copy = subprocess.Popen(list(map(str, service.any.command("cp", "album/0:photos", "photos", "--from", point, seconds=300))))
    [reader] = until("the history is read", lambda: service.standby.find("^/bin/tar "), interval=0.01)
    os.kill(reader, signal.SIGSTOP)
    service.any.pryvd("component", "move", "album/0", "--to", service.standby.name)
    service.settle()
    service.shell(f"printf changed | dd of=photos bs=1M seek={PHOTOS_MIB - 1} conv=notrunc,fsync status=none")
    os.kill(reader, signal.SIGCONT)
    assert copy.wait() == 0 and attempt("md5sum", "photos").stdout[:32] == expected[:32]
    Path("photos").unlink()


def interrupt(service: Service, name: str) -> tuple[str, str]:
    """Freezes a restore that has changed some of the files, and returns the data from before and after it."""
    wanted, point = service.change(f"{name}-wanted", SMALL_FILES), service.point_with(f"{name}-wanted")
    before = service.change(f"{name}-before")
    service.settle()
    service.any.pryvd("data", "restore", point, "--yes", "--detach")
    small = Path(f"/proc/{service.home.pid}/root{service.home.data}/pryvd/homes/album/0/small")
    [applier] = until("the changes are applied", lambda: service.home.find("mirror-process apply-patch"), interval=0.01)
    until("some files are restored", lambda: sum(len(files) for _, _, files in os.walk(small)) > 10, interval=0.01)
    os.kill(applier, signal.SIGSTOP)
    assert service.state() not in (before, wanted)
    return before, wanted


def survives_a_crash_of_the_daemon(service: Service) -> None:
    states = interrupt(service, "daemon")
    os.kill(service.home.find("^[^ ]*pryvd run ")[0], signal.SIGKILL)
    until("the guard ends the daemon's processes", lambda: not service.home.find("^[^ ]*pryvd run |mirror-process apply-patch"))
    service.home.start_daemon()
    service.settle()
    assert service.state() in states


def fails_over_to_the_old_data(service: Service) -> None:
    before, _ = interrupt(service, "failover")
    (failed := service.home).cut_power()
    until("the standby takes over", lambda: service.instance().get("node") == service.standby.name, seconds=180)
    failed.power_on()
    failed.shell(f"rm {failed.data}/other")
    service.settle()
    assert service.state() == before


def restores_from_before_the_failover(service: Service) -> None:
    """Needs the previous step."""
    [point, *_] = service.copies(role="history", reason="replaced", node=service.home.name)
    expected = service.state()
    service.change("later")
    service.any.pryvd("data", "restore", point, "--yes")
    assert service.state() == expected


STEPS = [restores_and_returns_to_the_previous_data, rolls_back_an_update, undoes_a_restore_that_does_not_start]
STEPS += [survives_a_crash_of_the_daemon, fails_over_to_the_old_data, restores_from_before_the_failover]
STEPS += [undoes_a_restore_without_its_standby, repairs_a_large_project_in_the_background]
STEPS += [repairs_damage_beside_a_restored_block, keeps_the_live_blocks_if_the_standby_is_damaged]
STEPS += [copies_a_file_from_the_history_across_a_move, repairs_a_block_that_the_disk_has_changed]


def main() -> None:
    steps, folder = [step for step in STEPS if step.__name__ in (sys.argv[1:] or [step.__name__])], Path(f"/tmp/pryvd-restores-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        create_cluster(machines)
        service = Service(machines)
        for step in steps:
            say(step.__name__)
            step(service)
            service.settle()
            assert not service.copies(role="retired", reason="replaced"), "a restore has copied all data"
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print(f"{len(steps)} passed, 0 failed, 0 skipped")


main()
