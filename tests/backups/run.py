#!/usr/bin/python3
"""Plays a random history of writes, backups, restores, purges and accidents of the repository on a real daemon. Requires root.

After each step, the backup that pryvd shows can be restored, or an alert says otherwise. No restore returns rows that an earlier
restore has replaced, or rows of another project with the same name, unless it names that backup. A backup of a busy
database passes its integrity check, or it has failed.
"""

import argparse
import hashlib
import json
import os
import random
import re
import shutil
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from datetime import datetime
from pathlib import Path
from subprocess import CompletedProcess
from typing import Any

import bank

sys.path.append(str(Path(__file__).resolve().parents[1] / "postgres"))
import slow_disk
from lab import Machine, attempt, enter, run, say, until
from remote import on_laptop, start_sshd

NAMES = ("shop", "blog")
# Reading this database from that disk takes twice as long as the default pause.
BALLAST_MEGABYTES, SLOW_DISK_MEGABYTES_PER_SECOND = 160, 100
DISK_GB, SERVER_PORT = 24, 8000
# No scheduled backup falls into a run.
SCHEDULE = f"0 {(time.gmtime().tm_hour + 12) % 24} * * *"


@dataclass
class Project:
    """One life of a project. A row names a file with random bytes by its hash."""

    name: str
    rows: list[str] = field(default_factory=list)
    written: dict[str, float] = field(default_factory=dict)

    def has_past_state(self, rows: list[str]) -> bool:
        return rows == self.rows[: len(rows)]

    def rows_before(self, second: float) -> int:
        return sum(self.written[row] < second for row in self.rows)


def read_rows(folder: Path) -> list[str]:
    rows = (folder / "rows").read_text().split() if (folder / "rows").exists() else []
    assert all(hashlib.sha256((folder / row).read_bytes()).hexdigest() == row for row in rows)
    return rows


class World:
    def __init__(self, machine: Machine) -> None:
        self.machine, self.repository = machine, Path()
        self.start_daemon()
        machine.pryvd("init", "--cluster", "lab")
        Path("recovery.key").write_text(machine.shell(f"cat {machine.data}/pryvd/recovery.key"))
        self.projects = {name: self.create(name) for name in NAMES}
        self.set_up()
        machine.pryvd("backup", "create")

    def start_daemon(self) -> None:
        self.machine.start_daemon()
        until("the daemon listens", self.machine.socket.exists)

    def attempt(self, *words: object) -> CompletedProcess[str]:
        return attempt(*self.machine.command(*words))

    def ask(self, *words: object) -> Any:
        return json.loads(self.machine.pryvd(*words, "-o", "json"))

    def home(self, project: Project) -> Path:
        return Path(f"/proc/{self.machine.pid}/root{self.machine.data}/pryvd/homes/{project.name}/0")

    def create(self, name: str) -> Project:
        text = f"component: {name}\ncommand: [sleep, '99999']\nupdate: {{ healthy_for: 0s }}\n"
        self.machine.pryvd("component", "apply", "-", "--yes", text=text)
        self.write(project := Project(name))
        return project

    def write(self, project: Project) -> None:
        content = random.randbytes(100_000)
        row = hashlib.sha256(content).hexdigest()
        (self.home(project) / row).write_bytes(content)
        project.rows.append(row)
        (self.home(project) / "rows").write_text("\n".join(project.rows))
        project.written[row] = time.time()

    def set_up(self) -> None:
        self.repository = Path(f"repository-{time.time_ns()}").resolve()
        self.machine.pryvd("backup", "setup", self.repository, "--schedule", SCHEDULE, "--keep", "last=3")

    def backups(self, name: str = "") -> list[Any]:
        return list(self.ask("backup", "list", *name.split())["backups"])

    def shown(self, project: Project) -> float:
        """The time of the backup that 'status' and 'component list' show, or 0."""
        [safety] = [item["data_safety"] for item in self.ask("component", "list")["components"] if item["name"] == project.name]
        return datetime.fromisoformat(safety["backup"]).timestamp() if safety["backup"] else 0

    def has_alert(self, *codes: str) -> bool:
        return any(alert["code"] in codes for alert in self.ask("alert", "list")["alerts"])

    def await_jobs(self) -> None:
        until("the jobs end", lambda: all(job["state"] not in ("running", "cancelling") for job in self.ask("job", "list")["jobs"]), 200, 1)

    def await_new_backups(self, projects: list[Project], since: float) -> None:
        until("a backup starts by itself", lambda: all(self.shown(project) >= int(since) for project in projects), 200, 1)
        self.await_jobs()

    def download(self, subject: str, *options: str) -> list[str] | None:
        shutil.rmtree("download", ignore_errors=True)
        return None if self.attempt("backup", "restore", subject, "--to", "./download", *options).returncode else read_rows(Path("download"))

    def check(self, project: Project) -> None:
        def is_truthful() -> bool:
            if not (shown := self.shown(project)):
                return True
            rows = self.download(f"{project.name}/0")
            if rows is None:
                return self.has_alert("backup_damaged", "backup_failed")
            return project.has_past_state(rows) and len(rows) >= project.rows_before(shown)

        assert read_rows(self.home(project)) == project.rows
        until(f"the backup that is shown for {project.name} can be restored", is_truthful, 40, 1)

    def accept_newest(self, project: Project, shown: float) -> None:
        rows = read_rows(self.home(project))
        assert project.has_past_state(rows), f"{project.name} has replaced or foreign rows"
        assert len(rows) >= project.rows_before(shown), f"{project.name} lacks rows of the backup that was shown"
        project.rows = rows

    def protected(self) -> list[Project]:
        return [project for project in self.projects.values() if self.shown(project)]


def write(world: World, project: Project) -> None:
    world.write(project)


def back_up(world: World, project: Project) -> None:
    world.write(project)
    world.await_jobs()
    world.machine.pryvd("backup", "create", *random.choice([[], [project.name]]))
    assert world.shown(project)


def restore_newest(world: World, project: Project) -> None:
    world.write(project)
    world.await_jobs()
    shown, began = world.shown(project), time.time()
    result = world.attempt("backup", "restore", project.name, "--yes")
    assert (result.returncode == 0) == (shown > 0), result
    if shown:
        world.accept_newest(project, shown)
        world.await_new_backups([project], began)


def restore_older(world: World, project: Project) -> None:
    """Returns to the state before a damage that has reached the backups. A second restore does not undo that."""
    back_up(world, project)
    good, rows = world.backups(project.name)[0]["id"], list(project.rows)
    back_up(world, project)
    began = time.time()
    world.machine.pryvd("backup", "restore", project.name, "--from", good, "--yes")
    project.rows = rows
    if random.random() < 0.5:
        world.machine.pryvd("backup", "restore", project.name, "--yes")
    world.await_new_backups([project], began)


def reuse_name(world: World, project: Project) -> None:
    back_up(world, project)
    last = world.backups(project.name)[0]["id"]
    world.machine.pryvd("component", "delete", project.name, "--purge", "--yes")
    until("the purge", lambda: not world.home(project).exists())
    new = world.projects[project.name] = world.create(project.name)
    assert not world.shown(new)
    refusal = world.attempt("backup", "restore", new.name, "--yes")
    assert refusal.returncode == 4 and "deleted project" in refusal.stderr, refusal
    for _ in range(random.choice([0, 4])):
        back_up(world, new)
    assert world.download(f"{new.name}/0", "--from", last) == project.rows


def change_repository(world: World, _: Project) -> None:
    world.await_jobs()
    protected, began = world.protected(), time.time()
    world.set_up()
    assert all(world.shown(project) == 0 or world.shown(project) >= int(began) for project in protected)
    world.await_new_backups(protected, began)


def empty_repository(world: World, _: Project) -> None:
    """A lifecycle rule deletes the backups, but not the files that open the repository."""
    world.await_jobs()
    protected, began = world.protected(), time.time()
    for folder in ("snapshots", "index", "data"):
        for file in [path for path in (world.repository / folder).rglob("*") if path.is_file()]:
            file.unlink()
    world.await_new_backups(protected, began)


def delete_repository(world: World, _: Project) -> None:
    """An empty folder may be a disk that is not mounted, so only the operator creates a repository in it."""
    world.await_jobs()
    protected = world.protected()
    shutil.rmtree(world.repository)
    until("no backup is shown", lambda: not world.protected(), 60, 1)
    until("the alert", lambda: world.has_alert("backup_failed"), 60, 1)
    world.await_jobs()
    began = time.time()
    world.machine.pryvd("backup", "setup")
    world.await_new_backups(protected, began)
    assert not world.has_alert("backup_failed")


def delete_file(world: World, project: Project) -> None:
    world.await_jobs()
    folder = random.choice(["data", "data", "index", "snapshots"])
    files = sorted((path for path in (world.repository / folder).rglob("*") if path.is_file()), key=os.path.getmtime)
    say(f"  from {folder}")
    random.choice(files[-6:]).unlink()
    world.check(project)
    follow_advice(world)


def forget_newest(world: World, project: Project) -> None:
    back_up(world, project)
    world.machine.pryvd("backup", "forget", f"{project.name}/0", "--from", world.backups(project.name)[0]["id"], "--yes")
    world.await_jobs()


def follow_advice(world: World) -> None:
    """Does what the alert backup_damaged says."""
    for _ in range(2):
        world.await_jobs()
        if world.attempt("backup", "create").returncode == 0:
            break
    for name in NAMES:
        world.machine.pryvd("backup", "verify", name)
    if world.has_alert("backup_damaged"):
        # The cache would hide missing folders from a download.
        shutil.rmtree("cache", ignore_errors=True)
        for backup in world.backups():
            if world.download(backup["subject"], "--from", backup["id"]) is None:
                world.attempt("backup", "forget", backup["subject"], "--from", backup["id"], "--yes")
        world.await_jobs()
        world.machine.pryvd("backup", "create")
        for name in NAMES:
            world.machine.pryvd("backup", "verify", name)
    assert not world.has_alert("backup_damaged")


def lose_cluster(world: World, project: Project) -> None:
    machine = world.machine
    for unsaved in [item for item in world.projects.values() if not world.shown(item)]:
        world.await_jobs()
        machine.pryvd("backup", "create", unsaved.name, "cluster")
    if any(backup["of_deleted_project"] for backup in world.backups()):
        # The state is saved by itself only within a minute of a deploy.
        machine.pryvd("backup", "create", "cluster")
    world.await_jobs()
    world.write(project)
    shown = {name: world.shown(item) for name, item in world.projects.items()}
    on_laptop("--socket", machine.socket, "cluster", "recovery-file", "--recovery-key", "recovery.key")
    machine.cut_power()
    machine.erase()
    machine.boot()
    world.start_daemon()
    began = time.time()
    on_laptop("cluster", "restore", "lab", start_sshd(machine), "--yes", "--no-engine", "--timeout", "200s")
    for name, item in world.projects.items():
        world.accept_newest(item, shown[name])
    world.await_new_backups(list(world.projects.values()), began)


@contextmanager
def busy_database(world: World, megabytes: int, ballast: int = 0) -> Iterator[Project]:
    """Afterwards, every backup of the database that does not count as failed must be sound."""
    text = f"component: bank\ncommand: [{sys.executable}, {bank.__file__}, '{megabytes}', '{ballast}']\nupdate: {{ healthy_for: 0s }}\n"
    world.machine.pryvd("component", "apply", "-", "--yes", text=text)
    until("the database is filled", (world.home(project := Project("bank")) / "open").exists, 300)
    world.await_jobs()
    yield project
    for backup in world.backups("bank"):
        if backup["one_moment"] and not backup["of_deleted_project"]:
            assert world.download("bank/0", "--from", backup["id"]) is not None and bank.is_sound(Path("download")), backup
    shutil.rmtree("download", ignore_errors=True)
    world.await_jobs()
    world.machine.pryvd("component", "delete", "bank", "--purge", "--yes")
    until("the purge", lambda: not world.home(project).exists())
    world.machine.pryvd("backup", "create", "cluster")


@contextmanager
def free_space(world: World, megabytes: int) -> Iterator[None]:
    disk = Path(f"/proc/{world.machine.pid}/root{world.machine.data}")
    with open(disk / "other-files", "wb") as file:
        os.posix_fallocate(file.fileno(), 0, shutil.disk_usage(disk).free - (megabytes << 20))
    yield
    (disk / "other-files").unlink()


def fill_disk(world: World, _: Project) -> None:
    """The snapshot first fits only into the last tenth of the disk, and then not at all."""
    with busy_database(world, megabytes=40) as database:
        with free_space(world, megabytes=random.randrange(80, 95)):
            refusal = world.attempt("backup", "create", "bank")
            assert refusal.returncode == 1 and "space" in refusal.stderr, refusal
            until("the alert", lambda: world.has_alert("backup_failed"))
            assert not world.shown(database) and world.download("bank/0") is None
            assert world.attempt("backup", "restore", "bank", "--yes").returncode == 4
            assert world.download("bank/0", "--from", world.backups("bank")[0]["id"]) is not None
        with free_space(world, megabytes=random.randrange(130, 190)):
            world.machine.pryvd("backup", "create", "bank")
        assert world.shown(database) and world.backups("bank")[0]["one_moment"]
        until("the alert ends", lambda: not world.has_alert("backup_failed"))


def exceed_short_pause(world: World, _: Project) -> None:
    """The database does not fit into the memory, so the disk's speed decides the pause on every machine."""
    with busy_database(world, megabytes=40, ballast=BALLAST_MEGABYTES) as database:
        with slow_disk.limit_reads(world.machine, SLOW_DISK_MEGABYTES_PER_SECOND), slow_disk.uncached(world.home(database) / bank.FILE):
            result = world.attempt("backup", "create", "bank")
        assert result.returncode == 0 and world.backups("bank")[0]["one_moment"], result
        assert (long_pause := re.search("after a long pause.*", result.stdout + result.stderr)), result
        say(f"  saved {long_pause[0]}")


def mount_repository(world: World, project: Project) -> None:
    inside, share = f"{world.machine.data}/pryvd/homes/{project.name}/0/share", Path("share").resolve()
    world.machine.shell(f"mkdir -p {inside} {share}; mount --bind {inside} {share}")
    refusal = world.attempt("backup", "setup", share / "backups")
    assert refusal.returncode == 1 and f"{inside}/backups lies in the data of a project" in refusal.stderr, refusal
    world.machine.shell(f"umount {share}; rm -r {inside}")


def serve_repository(world: World, project: Project) -> None:
    """A project stores the backups of the others, so neither its backup nor its restore may touch them."""
    machine, server = world.machine, Path(__file__).with_name("server.py").resolve()
    world.await_jobs()
    protected = world.protected()
    machine.pryvd("component", "apply", "-", "--yes", text=f"component: vault\ncommand: [{sys.executable}, {server}, '{SERVER_PORT}']\n")
    run(*machine.inside, *machine.command("backup", "setup", f"rest:http://127.0.0.1:{SERVER_PORT}/", "--schedule", SCHEDULE))
    back_up_only(world, project.name)
    world.await_jobs()
    refusal = world.attempt("backup", "create", "vault")
    assert refusal.returncode == 1 and "served lies in the data of a project" in refusal.stderr, refusal
    world.await_jobs()
    began = time.time()
    world.set_up()
    machine.pryvd("component", "delete", "vault", "--purge", "--yes")
    world.await_new_backups(protected, began)
    back_up_only(world, "cluster")


def back_up_only(world: World, name: str) -> None:
    world.await_jobs()
    world.machine.pryvd("backup", "create", name)


ALL: list[Callable[[World, Project], None]] = [
    write, back_up, restore_newest, restore_older, reuse_name, change_repository, empty_repository, delete_repository, delete_file,
    forget_newest, lose_cluster, fill_disk, exceed_short_pause, mount_repository, serve_repository,
]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="*", help=f"default: each once, in a random order: {', '.join(step.__name__ for step in ALL)}")
    parser.add_argument("--more", type=int, default=0, help="number of further random steps")
    parser.add_argument("--seed", type=int, default=random.randrange(10_000))
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-backups-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    enter(options.folder)
    say(f"seed {options.seed}, logs in {options.folder}")
    random.seed(options.seed)
    named = {step.__name__: step for step in ALL}
    steps = ([named[name] for name in options.steps] or random.sample(ALL, len(ALL))) + random.choices(ALL, k=options.more)
    names = random.choices(NAMES, k=len(steps))
    machine = Machine(1, DISK_GB)
    try:
        world = World(machine)
        for step, name in zip(steps, names, strict=True):
            say(f"{step.__name__} {name}")
            step(world, world.projects[name])
            for project in world.projects.values():
                world.check(project)
        say("all shown backups could be restored")
    finally:
        for verb in ("job list", "status"):
            Path(f"{verb.split()[0]}.txt").write_text(attempt(*machine.command(*verb.split(), seconds=5)).stdout)
        machine.keep_logs()


if __name__ == "__main__":
    main()
