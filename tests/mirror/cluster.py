#!/usr/bin/env python3
"""Runs a compose project with a mirrored standby on three machines, through faults and operations. Requires root.

Usage: cluster.py [STEP...]     After each step, every acknowledged write must exist, and the standby must be in sync.
The step "upgrade_mirror" must come first. It starts on the previous release, whose program is named by RELEASED.
"""

import contextlib
import http.client
import itertools
import json
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "postgres"))
import half_dead
from alerts import find_alerts
from lab import PRYVD, Machine, attempt, create_cluster, enter, run, say, until
from reboots import reboot_all, shut_down

CONNECTION_REFUSED = 7
LOWEST_PRIORITY = 19
CONFIRM_INTERVAL = 5
LIFT_SECONDS = 12
COMPOSE = """name: notes
x-pryvd: {standby: continuous%s}
services:
  web:
    image: localhost/notes:1
    command: [httpd, -f, -h, /www]
    stop_signal: SIGKILL
    restart: always
    environment: {RELEASE: "%d"}
    ports: ["8080:80"]
    volumes: [rows:/rows, uploads:/uploads]
  worker:
    image: localhost/notes:1
    command: [sleep, "99999"]
    stop_signal: SIGKILL
    restart: always
    volumes: [uploads:/uploads]
volumes: {rows: {}, uploads: {}}
"""
# As in most applications, only the row is flushed.
WRITE = """#!/bin/sh -e
echo "$QUERY_STRING" >"/uploads/$QUERY_STRING"
echo " $QUERY_STRING" | dd of=/rows/ledger oflag=append conv=notrunc,fsync status=none
printf 'Content-Type: text/plain\\r\\n\\r\\nstored'
"""
# nginx stops sending a request's body when the answer begins.
ECHO = """#!/bin/sh -e
bytes=$(head -c "${CONTENT_LENGTH:-0}" | wc -c)
printf 'Content-Type: text/plain\\r\\n\\r\\n'
echo "$HTTP_X_FORWARDED_FOR" "$bytes" $HTTP_PRYVD_PASSED
"""


class Notes:
    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.releases, self.writing = machines, itertools.count(), threading.Lock()
        self.acknowledged: dict[str, float] = {}
        self.image = "localhost/notes:1"
        create_cluster(machines)
        run("sh", "-ec", "mkdir -p image/bin image/www/cgi-bin; cp /bin/busybox image/bin; image/bin/busybox --install image/bin")
        Path("image/www/cgi-bin/write").write_text(WRITE)
        Path("image/www/cgi-bin/echo").write_text(ECHO)
        run("sh", "-ec", "chmod +x image/www/cgi-bin/*; tar -C image -cf image.tar .")
        for machine in machines:
            machine.import_image("localhost/notes:1", "image.tar")
        self.deploy()
        threading.Thread(target=self.write, daemon=True).start()
        self.settle()

    @property
    def any(self) -> Machine:
        return next(machine for machine in self.machines if machine.pid)

    def pryvd(self, *arguments: object) -> str:
        return self.any.pryvd(*arguments)

    def alerts(self, code: str) -> list[Any]:
        return find_alerts(lambda *words: attempt(*self.any.command(*words, seconds=30)), code)

    def deploy(self, more: str = "", *options: str) -> None:
        Path("compose.yaml").write_text(COMPOSE.replace("localhost/notes:1", self.image) % (more, next(self.releases)))
        engine = f"PRYVD_CONTAINER_ENGINE={self.any.folder}/engine.sock"
        run("env", engine, *self.any.command("component", "apply", "compose.yaml", "--yes", *options))

    def write(self) -> None:
        targets = itertools.cycle(self.machines)
        target = next(targets)
        for number in map(str, itertools.count()):
            with self.writing, contextlib.closing(http.client.HTTPConnection(target.address, 8080, timeout=0.3)) as connection:
                with contextlib.suppress(OSError, http.client.HTTPException):
                    connection.request("GET", f"/cgi-bin/write?{number}")
                    connection.sock.settimeout(3)
                    if connection.getresponse().read() == b"stored":
                        self.acknowledged[number] = time.monotonic()
            target = target if number in self.acknowledged else next(targets)
            time.sleep(0.1)

    def wait_for_writes(self) -> None:
        count = len(self.acknowledged)
        until("writes are acknowledged", lambda: len(self.acknowledged) > count + 5)

    def instance(self, asked: Machine | None = None) -> dict[str, Any]:
        instances = (asked or self.any).api("Components/GetComponent", name="notes").get("component", {}).get("instances", [{}])
        return instances[0] | {"standby": instances[0].get("standby") or {}}

    def settle(self) -> None:
        def protected() -> dict[str, Any] | None:
            instance = self.instance()
            is_current = bool(instance["standby"].get("inSync")) and int(instance["standby"].get("momentMs", 0)) > since * 1000
            is_idle = all(job["state"] in ("done", "failed", "cancelled") for job in self.any.api("Jobs/ListJobs").get("jobs", []))
            return instance if is_current and is_idle and instance["state"] == "healthy" else None

        self.wait_for_writes()
        since = time.time()
        for machine in self.machines:
            until("all nodes are back", lambda: json.dumps(machine.api("Nodes/ListNodes")).count('"state": "ready"') == 3)
        instance = until("the standby is in sync", protected)
        order = [instance["node"], instance["standby"]["node"]]
        self.home, self.standby, self.third = sorted(self.machines, key=lambda machine: [*order, machine.name].index(machine.name))
        self.assert_has(set(self.acknowledged))

    def assert_has(self, numbers: set[str], project: str = "notes") -> None:
        for command in ("cat /rows/ledger", "find /uploads -type f | xargs cat"):
            lost = numbers - set(self.pryvd("exec", f"{project}/web", "--", "sh", "-c", command).split())
            assert not lost, f"'{command}' lacks {sorted(lost)[:20]}"


def find(arguments: str, machine: Machine) -> list[int]:
    return machine.find(f"^[^ ]*pryvd(-mirror)? {arguments} ")


def send(sign: int, arguments: str, *machines: Machine) -> None:
    for machine in machines:
        pid = find(arguments, machine)[0]
        os.kill(pid, sign)
        if sign == signal.SIGCONT:
            # nsenter stops together with its child.
            os.kill(int(run("ps", "-o", "ppid=", pid)), sign)


@contextlib.contextmanager
def hung(arguments: str, *machines: Machine) -> Iterator[None]:
    send(signal.SIGSTOP, arguments, *machines)
    yield
    send(signal.SIGCONT, arguments, *machines)


def machine_dies(notes: Notes) -> None:
    notes.home.cut_power()
    notes.wait_for_writes()
    until("the failover reports no loss", lambda: "No confirmed write is lost" in json.dumps(notes.any.api("Jobs/ListJobs")))
    notes.home.power_on()


def failover_is_reported(notes: Notes) -> None:
    def status() -> dict[str, Any]:
        return json.loads(notes.standby.pryvd("status", "-o", "json"))

    def history_ms() -> int:
        return int(notes.standby.api("Components/GetComponent", name="notes")["component"]["safety"].get("historyMs", 0))

    oldest, route = until("there is a history", history_ms), f"notes failed over from {notes.home.name} to {notes.standby.name}"
    notes.home.cut_power()
    [report] = until("the failover is reported", lambda: [item for item in status()["ended_alerts"] if item["code"] == "failed_over" and route in item["text"]][:1])
    assert "It was down for" in report["text"] and "No confirmed write is lost" in report["text"], report
    until("the protection is reported", lambda: f"in sync on {notes.third.name}" in notes.standby.pryvd("status"))
    assert any("notes, which failed over" in alert["text"] for alert in status()["alerts"]), status()["alerts"]
    until("the history from before the failover counts", lambda: history_ms() == oldest)
    notes.home.power_on()


def power_cut_damages_containers(notes: Notes) -> None:
    """podman does not flush these files. The project must be able to return to the machine."""
    notes.home.cut_power()
    lowers = list(notes.home.folder.glob("engine/overlay/*/lower"))
    assert lowers
    for file in [*lowers, *(lower.with_name("link") for lower in lowers)]:
        file.write_text("")
    return_to_damaged_machine(notes)


def power_cut_loses_containers(notes: Notes) -> None:
    """podman's database still has the containers, but its storage does not."""
    notes.home.cut_power()
    [index] = notes.home.folder.glob("engine/overlay-containers/containers.json")
    index.write_text("[]")
    return_to_damaged_machine(notes)


def return_to_damaged_machine(notes: Notes) -> None:
    notes.wait_for_writes()
    damaged = notes.home
    damaged.power_on()
    notes.settle()
    notes.pryvd("component", "move", "notes/0", "--to", damaged.name)


def standby_dies(notes: Notes) -> None:
    notes.standby.cut_power()
    died = time.monotonic()
    until("another standby is chosen", lambda: notes.instance()["standby"].get("node") == notes.third.name)
    say(f"  replaced after {time.monotonic() - died:.1f} s")
    notes.standby.power_on()


def all_machines_die(notes: Notes) -> None:
    for machine in (notes.home, notes.standby, notes.third):
        machine.cut_power()
    notes.standby.power_on()
    notes.third.power_on()
    notes.wait_for_writes()
    notes.home.power_on()


def machine_reboots(notes: Notes) -> None:
    """The standby takes over while the machine asks for a last sync, so the order varies."""
    for _ in range(3):
        notes.settle()
        log = notes.home.folder / "daemon.log"
        earlier = log.stat().st_size
        shut_down(notes.home)
        assert b"lacks the last writes" not in log.read_bytes()[earlier:]
        notes.wait_for_writes()
        notes.home.power_on()


def all_machines_reboot(notes: Notes) -> None:
    """The project's machine leaves last, with writes that the standby lacks, and returns last."""
    def reason() -> str:
        return attempt(*notes.third.command("component", "explain", "notes/0", seconds=5)).stdout

    notes.pryvd("var", "set", "pryvd.standby.after=10s")
    shut_down(notes.standby)
    notes.wait_for_writes()
    shut_down(notes.third)
    shut_down(notes.home)
    notes.standby.power_on()
    notes.third.power_on()
    until("the project waits for its machine", lambda: "lacks the last writes" in reason())
    overdue = time.monotonic() + 15
    until("the failover delay has passed", lambda: time.monotonic() > overdue)
    assert notes.instance(notes.third)["node"] == notes.home.name
    notes.home.power_on()
    notes.third.pryvd("var", "set", "pryvd.standby.after=2m")


def random_reboots(notes: Notes) -> None:
    """ROUNDS times, all machines reboot in random order."""
    chance = random.Random(int(os.environ.get("SEED") or 1))
    for _ in range(int(os.environ.get("ROUNDS") or 1)):
        notes.settle()
        reboot_all(notes.machines, chance)


def await_decision(notes: Notes) -> None:
    """Requires an alert with the command that accepts the loss, and that the project waits for longer than the failover delay."""
    def alerts() -> str:
        return json.dumps(find_alerts(lambda *words: attempt(*notes.third.command(*words, seconds=5)), "node_dead_with_instances"))

    until("an alert names the command", lambda: re.search("'pryvd failover notes( --machine-off)?' [^.]*, and loses", alerts()))
    overdue = time.monotonic() + 15
    until("the failover delay has passed", lambda: time.monotonic() > overdue)
    assert notes.instance(notes.third)["node"] == notes.home.name


def standby_disk_is_reset_while_both_are_off(notes: Notes) -> None:
    """Only the third machine knows how far the standby had come."""
    notes.pryvd("var", "set", "pryvd.standby.after=10s")
    image, saved = notes.standby.save_disk(), time.monotonic()
    until("later writes exist", lambda: max(list(notes.acknowledged.values())) > saved + 5)
    notes.settle()
    with notes.writing:
        notes.home.cut_power()
        notes.standby.cut_power()
        image.replace(notes.standby.disk)
        notes.standby.power_on()
        await_decision(notes)
        notes.third.pryvd("component", "failover", "notes/0", "--yes")
        until("the loss is reported", lambda: find_alerts(lambda *words: attempt(*notes.third.command(*words, seconds=5)), "writes_lost"))
        notes.acknowledged = {number: at for number, at in notes.acknowledged.items() if at < saved - 5}
    notes.home.power_on()
    notes.third.pryvd("var", "set", "pryvd.standby.after=2m")


def standby_disk_is_reset_while_all_are_off(notes: Notes) -> None:
    """The third machine has stored how far the standby had come."""
    image, saved = notes.standby.save_disk(), time.monotonic()
    until("later writes exist", lambda: max(list(notes.acknowledged.values())) > saved + 5)
    with notes.writing:
        notes.home.shell(f"sync -f {notes.home.data}")
        for machine in notes.machines:
            machine.cut_power()
        notes.standby.await_disks()
        image.replace(notes.standby.disk)
        notes.third.power_on()
        notes.standby.power_on()
        await_decision(notes)
    notes.home.power_on()


def loss_is_refused(notes: Notes) -> None:
    """The project's machine dies with writes that it has confirmed while its standby was rebooting."""
    notes.pryvd("var", "set", "pryvd.standby.after=5s")
    shut_down(notes.standby)
    notes.wait_for_writes()
    # The project returns with its own disk, which would lose the uploads that nothing has flushed.
    with notes.writing:
        notes.home.shell(f"sync -f {notes.home.data}")
        notes.home.cut_power()
    notes.standby.power_on()
    await_decision(notes)
    notes.home.power_on()
    notes.third.pryvd("var", "set", "pryvd.standby.after=2m")


def standby_that_has_missed_nothing_takes_over(notes: Notes) -> None:
    """The standby is rebooting, and falls behind through a single write that nothing waits for."""
    log = f"{notes.home.data}/pryvd/homes/notes/0/log"
    with notes.writing:
        notes.home.shell(f"touch {log}; sync {log}")
        shut_down(notes.standby)
        notes.home.shell(f"setsid sh -c 'echo unflushed; exec sleep 600' >>{log} 2>/dev/null </dev/null &")
        until("the standby is behind", lambda: (found := notes.instance()["standby"]) and not found.get("inSync"))
        notes.home.cut_power()
        notes.standby.power_on()
        until("the project fails over", lambda: notes.instance(notes.third).get("node") == notes.standby.name)
    notes.home.power_on()


def distant_standby(notes: Notes) -> None:
    """Flushes wait for a standby at any distance, unless the file accepts a loss."""
    notes.pryvd("var", "set", "pryvd.standby.max_round_trip_ms=0")
    notes.deploy(", standby_max_loss: 30s")
    [alert] = until("the alert is raised", lambda: notes.alerts("standby_behind"), seconds=120)
    assert "round trip" in json.dumps(alert), alert
    notes.deploy()
    notes.settle()
    notes.pryvd("var", "set", "pryvd.standby.max_round_trip_ms=10")


def mirror_is_unmounted(notes: Notes) -> None:
    """The containers keep the sender alive through their own mounts."""
    [sender] = find("mirror-process send", notes.home)
    notes.home.shell(f"umount --lazy {notes.home.data}/pryvd/homes/notes/0")
    until("a new sender runs", lambda: set(find("mirror-process send", notes.home)) - {sender})


def reset_disk(notes: Notes, machine: Machine) -> None:
    """The machine is back before it counts as dead, with a disk that is just old enough to be noticed."""
    image, saved = machine.save_disk(), time.monotonic()
    until("later writes exist", lambda: max(list(notes.acknowledged.values())) > saved + CONFIRM_INTERVAL)
    notes.settle()
    machine.cut_power()
    image.replace(machine.disk)
    machine.power_on()


def home_returns_with_old_disk(notes: Notes) -> None:
    reset_disk(notes, notes.home)


def standby_returns_with_old_disk(notes: Notes) -> None:
    reset_disk(notes, notes.standby)
    notes.settle()
    machine_dies(notes)


def daemon_hangs(notes: Notes) -> None:
    with hung("run", notes.home):
        until("the project fails over", lambda: notes.instance(notes.third).get("node") == notes.standby.name)


def all_daemons_hang(notes: Notes) -> None:
    with hung("run", *notes.machines):
        notes.home.shell("ss -K dport = 7414")
        notes.wait_for_writes()


def sender_crashes(notes: Notes) -> None:
    send(signal.SIGKILL, "mirror-process send", notes.home)
    until("the restart is explained", lambda: "its mirror" in notes.pryvd("component", "explain", "notes/0"))


def sender_hangs(notes: Notes) -> None:
    send(signal.SIGSTOP, "mirror-process send", notes.home)


def receiver_crashes(notes: Notes) -> None:
    send(signal.SIGKILL, "mirror-process receive", notes.standby)


def receiver_hangs(notes: Notes) -> None:
    send(signal.SIGSTOP, "mirror-process receive", notes.standby)


def port_is_closed(notes: Notes) -> None:
    notes.standby.shell("nft 'table inet closed { chain input { type filter hook input priority -300; tcp dport 7414 drop; }; }'")
    until("the cause is named", lambda: "TCP port 7414" in notes.instance()["standby"].get("problem", ""))
    since = time.time() * 1000
    until("the standby is synced instead", lambda: int(notes.instance()["standby"].get("momentMs", 0)) > since)
    notes.standby.shell("nft delete table inet closed")


def standby_is_full(notes: Notes) -> None:
    notes.standby.shell(f"cd {notes.standby.data}; fallocate -l $(($(df -m --output=avail . | tail -1) - 300))M filler")
    until("the standby moves", lambda: notes.instance()["standby"].get("node") == notes.third.name)
    notes.standby.shell(f"rm {notes.standby.data}/filler")


def move(notes: Notes) -> None:
    notes.pryvd("component", "move", "notes/0", "--to", notes.standby.name)


@contextlib.contextmanager
def unread_file(notes: Notes) -> Iterator[None]:
    """Asserts that the two machines stay a pair, and that neither gets its data anew or compares all of it."""
    def inodes() -> dict[str, str]:
        return {machine.name: machine.shell(f"find {machine.data}/pryvd/homes/notes -name kept -printf %i || true") for machine in notes.machines}

    def comparisons() -> list[int]:
        return [machine.shell(f"cat {machine.data}/pryvd/mirrors/notes*/log || true").count("Comparing all") for machine in notes.machines]

    notes.pryvd("exec", "notes/web", "--", "sh", "-c", "mkdir -p /rows/old; echo >/rows/old/kept; sync /rows/old/kept")
    until("the standby has the file", lambda: inodes()[notes.standby.name])
    pair, before, compared = {notes.home, notes.standby}, inodes(), comparisons()
    yield
    notes.settle()
    assert {notes.home, notes.standby} == pair
    assert all(before[machine.name] in inodes()[machine.name] for machine in pair), (before, inodes())
    assert all(now <= earlier for now, earlier in zip(comparisons(), compared)), (compared, comparisons())


def roles_are_swapped(notes: Notes) -> None:
    with unread_file(notes):
        for _ in range(2):
            home = notes.home
            move(notes)
            notes.settle()
            assert notes.standby is home


def machines_are_awaited(notes: Notes) -> None:
    """Each machine is away for longer than a dead standby is waited for."""
    with unread_file(notes):
        for machine in (notes.standby, notes.home):
            shut_down(machine)
            overdue = time.monotonic() + 25
            until("the usual delay has passed", lambda: time.monotonic() > overdue)
            machine.power_on()
            notes.settle()


def wait_for_history(notes: Notes) -> str:
    """Returns a time whose snapshot has all writes. The caller keeps the client from writing."""
    written, names = time.time() * 1000, f"ls {notes.standby.data}/pryvd/homes/notes | sed -n 's/.*history-\\([0-9]*\\)-[0-9]*$/\\1/p'"
    touch = ["exec", "notes/web", "--", "sh", "-c", "touch /rows/ledger; echo touched"]
    until("a snapshot has the writes", lambda: notes.pryvd(*touch) and max(map(int, notes.standby.shell(names).split() or [0])) > written)
    before = int(time.time()) + 3
    until("that time has passed", lambda: time.time() > before + 1)
    return time.strftime("%FT%TZ", time.gmtime(before))


def check_clone(notes: Notes, at: str, numbers: set[str]) -> None:
    notes.pryvd("component", "clone", "notes", "old", "--at", at, "--yes")
    notes.assert_has(numbers, project="old")
    notes.pryvd("component", "delete", "old", "--purge", "--yes")


@contextlib.contextmanager
def undone_mistake(notes: Notes) -> Iterator[str]:
    with notes.writing:
        at = wait_for_history(notes)
        notes.pryvd("exec", "notes/web", "--", "sh", "-c", "rm /uploads/*; echo mistake >/rows/ledger")
        yield at
        notes.pryvd("component", "restore", "notes", "--at", at, "--yes")


def history(notes: Notes) -> None:
    with undone_mistake(notes) as at:
        check_clone(notes, at, set(notes.acknowledged))


def wait_until_standby_is_gone(notes: Notes) -> None:
    until("the standby is gone", lambda: "0.standby" not in notes.standby.shell(f"ls {notes.standby.data}/pryvd/homes/notes").split())


def history_after_failover(notes: Notes) -> None:
    with undone_mistake(notes):
        notes.home.cut_power()
        wait_until_standby_is_gone(notes)
    notes.home.power_on()


def history_after_move(notes: Notes) -> None:
    with undone_mistake(notes):
        move(notes)
        wait_until_standby_is_gone(notes)


def replace_daemons(notes: Notes) -> None:
    started = ["exec", "notes/web", "--", "cut", "-d", " ", "-f22", "/proc/1/stat"]
    before = notes.pryvd(*started)
    for machine in notes.machines:
        send(signal.SIGTERM, "run", machine)
        until("the daemon has stopped", lambda: not find("run", machine))
        machine.program = PRYVD
        machine.start_daemon()
        notes.settle()
    assert notes.pryvd(*started) == before, "the project was restarted"


def upgrade_mirror(notes: Notes) -> None:
    def outdated(role: str) -> list[int]:
        running = [pid for machine in notes.machines for pid in find(f"mirror-process {role}", machine)]
        assert running
        return [pid for pid in running if os.path.samefile(f"/proc/{pid}/exe", os.environ["RELEASED"])]

    with notes.writing:
        at, numbers = wait_for_history(notes), set(notes.acknowledged)
    assert outdated("send") and outdated("receive")
    replace_daemons(notes)
    assert outdated("send") and not outdated("receive")
    until("the old sender is reported", lambda: notes.alerts("mirror_outdated"))
    assert "'pryvd restart notes'" in notes.pryvd("status")
    notes.pryvd("component", "restart", "notes", "--yes")
    notes.settle()
    assert not outdated("send") and not outdated("receive")
    until("the report ends", lambda: not notes.alerts("mirror_outdated"))
    assert not notes.alerts("copy_damaged")
    check_clone(notes, at, numbers)


def backup(notes: Notes) -> None:
    with notes.writing:
        notes.pryvd("backup", "setup", Path("repository").resolve(), "--schedule", "none")
        until("the standby's node has made a backup", lambda: notes.standby.name in notes.pryvd("backup", "list", "notes"))
        notes.pryvd("exec", "notes/web", "rm", "/rows/ledger")
        notes.pryvd("backup", "restore", "notes/0", "--yes")


def back_up_and_check(notes: Notes) -> str:
    """Returns the node that has made the backup, which must have all writes from before the command."""
    def listed() -> dict[str, Any]:
        return {item["id"]: item for item in json.loads(notes.pryvd("backup", "list", "notes", "-o", "json"))["backups"]}

    earlier, written = listed(), set(notes.acknowledged)
    notes.pryvd("backup", "create", "notes")
    # The standby's node may have made a frequent backup meanwhile.
    backup = max((item for key, item in listed().items() if key not in earlier), key=lambda item: item["node"] == notes.home.name)
    shutil.rmtree("download", ignore_errors=True)
    notes.pryvd("backup", "restore", "notes/0", "--from", backup["id"], "--to", "./download")
    [ledger] = Path("download").rglob("ledger")
    assert backup["one_moment"] and written <= set(ledger.read_text().split())
    return str(backup["node"])


def backup_job(notes: Notes) -> None:
    """The standby makes it, unless a program writes through a mapping or the standby fails. Needs the step 'backup'."""
    assert back_up_and_check(notes) == notes.standby.name
    with open(f"/proc/{notes.home.pid}/root{notes.home.data}/pryvd/homes/notes/0/mapped", "wb") as file:
        file.write(bytes(4096))
    program = "import mmap, sys; file = open(sys.argv[1], 'r+b'); pages = mmap.mmap(file.fileno(), 0); print(flush=True); input()"
    command = [*notes.home.inside, sys.executable, "-c", program, f"{notes.home.data}/pryvd/homes/notes/0/mapped"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as mapper:
        mapper.stdout.readline()
        assert back_up_and_check(notes) == notes.home.name
        mapper.communicate(b"\n")
    with ThreadPoolExecutor() as pool:
        saving = pool.submit(back_up_and_check, notes)
        for restic in until("the standby is read", lambda: notes.standby.find("restic .*--host notes"), interval=0.01):
            os.kill(restic, signal.SIGKILL)
        saving.result()


def new_image_without_standby(notes: Notes) -> None:
    """The history cannot take the restore point, so the project's node does."""
    for machine in notes.machines:
        machine.import_image("localhost/notes:2", "image.tar", "ENV RELEASE=2")
    with notes.writing:
        notes.standby.cut_power()
        notes.pryvd("exec", "notes/web", "--", "sh", "-c", "echo last >/rows/before-deploy")
        notes.image = "localhost/notes:2"
        notes.deploy()
        notes.pryvd("exec", "notes/web", "rm", "/rows/before-deploy")
        notes.pryvd("component", "rollback", "notes", "--data", "--yes")
        assert notes.pryvd("exec", "notes/web", "cat", "/rows/before-deploy") == "last\n"
    notes.image = "localhost/notes:1"
    notes.standby.power_on()


def backup_during_failover(notes: Notes) -> None:
    """Needs the step 'backup'."""
    place = [{"tag": "node", "is": notes.third.name}]
    Path("large.json").write_text(json.dumps({"component": "large", "command": ["sleep", "infinity"], "constraints": place}))
    notes.pryvd("component", "apply", "large.json", "--yes")
    notes.third.shell(f"head -c 300M /dev/urandom >{notes.third.data}/pryvd/homes/large/0/file")
    attempt(*notes.third.command("backup", "create", "large/0", "--detach"))
    restic = until("the backup runs", lambda: notes.third.find("restic .*--host large"))[0]
    os.kill(restic, signal.SIGSTOP)
    assert os.getpriority(os.PRIO_PROCESS, restic) < LOWEST_PRIORITY
    notes.home.cut_power()
    until("the backup is slowed down", lambda: os.getpriority(os.PRIO_PROCESS, restic) == LOWEST_PRIORITY)
    os.kill(restic, signal.SIGCONT)
    notes.home.power_on()


def scrub(notes: Notes) -> None:
    stray = f"{notes.standby.data}/pryvd/homes/notes/0.standby/mirrored/stray"
    notes.standby.shell(f"touch {stray}")
    notes.pryvd("var", "set", "pryvd.standby.scrub=1s")
    until("the alert is raised", lambda: notes.alerts("copy_damaged"))
    until("the standby is repaired", lambda: notes.standby.shell(f"test -e {stray} || echo gone"))
    until("its earlier state is kept", lambda: "diverged" in notes.pryvd("data", "list", "notes/0"))
    notes.pryvd("var", "set", "pryvd.standby.scrub=0s")


def rollback_with_data(notes: Notes) -> None:
    notes.deploy(", update: {rollback: data}")
    with notes.writing:
        notes.deploy(", update: {rollback: data}")
        notes.pryvd("exec", "notes/web", "rm", "/rows/ledger")
        notes.pryvd("component", "rollback", "notes", "--data", "--yes")
    notes.deploy()


def without_fuse(notes: Notes) -> None:
    notes.home.shell("mount --bind /dev/null /dev/fuse")
    Path("other.yaml").write_text((COMPOSE % ("", 0)).replace("name: notes", "name: other").replace("8080", "8081"))
    plan = ["env", f"PRYVD_CONTAINER_ENGINE={notes.any.folder}/engine.sock", *notes.any.command("component", "plan", "other.yaml")]
    until("a plan names the cause", lambda: "has no /dev/fuse" in (result := attempt(*plan)).stdout + result.stderr)
    sender_crashes(notes)
    until("the alert is raised", lambda: notes.alerts("mirror_failed"))
    notes.wait_for_writes()
    since = time.time() * 1000
    until("the standby is synced instead", lambda: int(notes.instance()["standby"].get("momentMs", 0)) > since)
    assert not notes.instance()["standby"].get("inSync")
    notes.home.shell("umount /dev/fuse")
    notes.pryvd("component", "stop", "notes", "--yes")
    notes.pryvd("component", "start", "notes")


def standby_is_the_default(notes: Notes) -> None:
    """The second project refuses a FUSE file system."""
    for name, (check, is_mirrored) in {"plain": ("true", True), "picky": ("! grep -q fuse /proc/mounts", False)}.items():
        command = ["sh", "-c", f"{check} && touch /data/ready && exec sleep 99999".replace("fuse", "'/data fuse'")]
        service = {"image": "localhost/notes:1", "command": command, "restart": "always", "stop_signal": "SIGKILL", "volumes": ["data:/data"]}
        Path("other.yaml").write_text(json.dumps({"name": name, "services": {"app": service}, "volumes": {"data": {}}}))
        up = ["env", f"PRYVD_CONTAINER_ENGINE={notes.any.folder}/engine.sock", *notes.any.command("up", "other.yaml", "--yes")]
        result = attempt(*up)
        assert f"{name} gets a continuous standby" in result.stdout
        if is_mirrored:
            run(*up)
            until("it is behind the gate", lambda: notes.any.api("Components/GetComponent", name=name)["component"]["instances"][0].get("standby", {}).get("gated"))
        else:
            assert result.returncode and "standby: none" in result.stderr
        notes.pryvd("delete", name, "--purge", "--yes")


def half_dead_step(fault: half_dead.Fault) -> Callable[[Notes], None]:
    def step(notes: Notes) -> None:
        def await_failover() -> None:
            until("the project fails over", lambda: notes.instance(notes.third).get("node") == notes.standby.name)
            notes.wait_for_writes()

        half_dead.check(fault, half_dead.Workload(notes.home, notes.third, await_failover))

    step.__name__ = fault.inject.__name__
    return step


def standby_disk_hangs(notes: Notes) -> None:
    with half_dead.disk_hangs(half_dead.Workload(notes.standby, notes.third, notes.wait_for_writes)):
        until("the standby moves", lambda: notes.instance(notes.third)["standby"].get("node") == notes.third.name)


def forced_failover(notes: Notes) -> None:
    assert "--force" in attempt(*notes.third.command("component", "failover", "notes/0", "--yes")).stderr
    notes.third.pryvd("component", "failover", "notes/0", "--force", "--yes")
    assert notes.instance()["node"] == notes.standby.name


def drill_keeps_own_files(notes: Notes) -> None:
    notes.pryvd("exec", "notes/web", "--", "sh", "-c", "echo 4711 >/www/plugin")
    notes.pryvd("failover", "notes", "--drill", "--yes")
    assert notes.pryvd("exec", "notes/web", "--", "cat", "/www/plugin").strip() == "4711"


def lease_is_lifted(notes: Notes) -> None:
    """The project outlasts the majority while its standby is behind, and later has its short lease again."""
    notes.pryvd("node", "cordon", notes.third.name)
    notes.standby.cut_power()
    until("the standby is behind", lambda: not notes.instance(notes.home)["standby"].get("inSync"))
    lifted = time.monotonic() + LIFT_SECONDS
    until("the lease is lifted", lambda: time.monotonic() > lifted)
    notes.third.cut_power()
    expired = time.monotonic() + LIFT_SECONDS
    until("writes outlast a short lease", lambda: max(list(notes.acknowledged.values())) > expired)
    notes.standby.power_on()
    notes.third.power_on()
    until("the cluster accepts a write", lambda: attempt(*notes.home.command("node", "restore", notes.third.name)).returncode == 0)
    notes.settle()
    machine_dies(notes)


def busy_machine(notes: Notes) -> None:
    half_dead.saturate(notes.home)
    assert notes.instance()["node"] == notes.home.name


def line_is_added_during_a_sync(notes: Notes) -> None:
    """Over this link, the sync would need half an hour."""
    def standby() -> dict[str, Any]:
        return notes.any.api("Components/GetComponent", name="late")["component"]["instances"][0]["standby"]

    def apply(**keys: str) -> None:
        spec = {"component": "late", "command": ["sh", "-c", "head -c 200M /dev/urandom >file; exec sleep infinity"]}
        notes.any.pryvd("component", "apply", "-", "--yes", text=json.dumps(spec | keys))

    apply()
    rule = "type filter hook input priority -300; meta l4proto tcp th dport != 7414 ct bytes > 5000000 limit rate over 100 kbytes/second drop;"
    for machine in notes.machines:
        machine.shell(f"nft 'table inet slow {{ chain input {{ {rule} }}; }}'")
    apply(standby="1m")
    until("the sync runs", lambda: any(machine.shell(f"find {machine.data}/pryvd/homes -path '*/late/0.standby/*' -size +2M || true") for machine in notes.machines))
    assert not int(standby().get("momentMs", 0)), "the sync was not slow"
    apply(standby="continuous")
    until("the mirror is in sync", lambda: standby().get("inSync"))
    for machine in notes.machines:
        machine.shell("nft delete table inet slow")
    notes.pryvd("component", "delete", "late", "--purge", "--yes")


def network_outage(notes: Notes) -> None:
    half_dead.separate(notes.machines, notes.wait_for_writes)


def is_alive(machine: Machine) -> bool:
    return attempt("curl", "-fsm3", f"http://{machine.address}/alive").returncode == 0


def start_proxies(notes: Notes) -> None:
    proxy = notes.pryvd("https", "export").split("\n---\n")[0]
    Path("proxy.yaml").write_text(proxy + '\n---\ncomponent: certificates\ncount: 0\ncommand: ["true"]\nports: {challenge: auto}\n')
    notes.pryvd("component", "apply", "proxy.yaml", "--yes")


def outdated_proxy(notes: Notes) -> None:
    """The proxy beside a hung daemon never learns that the project has failed over."""
    def visit(machine: Machine, *options: str) -> list[str]:
        forged = ["-HX-Forwarded-For: 192.0.2.1", "-HHost: notes.example"]
        return attempt("curl", "-fskm8", *forged, *options, f"https://{machine.address}/cgi-bin/echo").stdout.split()

    def alive_status() -> str:
        return attempt(*notes.home.inside, "curl", "-sm20", "-o/dev/null", "-w%{http_code}", "http://127.0.0.1/alive").stdout

    run("sh", "-ec", "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=notes.example -keyout key -out crt; cat crt key >site.pem")
    Path("upload").write_bytes(os.urandom(5 << 20))
    notes.pryvd("var", "set", "--secret", "https.pem=@site.pem")
    start_proxies(notes)
    notes.deploy(", ports: {http: {part: web, port: 80}}, routes: {notes.example: http}")
    notes.settle()
    visitor = until("the site answers", lambda: visit(notes.home))[0]
    assert visitor != "192.0.2.1" and visit(notes.home, "-HPryvd-Passed: yes")[0] == visitor
    with hung("run", notes.home):
        until("the project fails over", lambda: notes.instance(notes.third).get("node") == notes.standby.name)
        until("the current proxies serve", lambda: visit(notes.third) and visit(notes.standby))
        for _ in range(4):
            assert visit(notes.home) == [visitor, "0", "yes"]
            assert visit(notes.home, "--data-binary", "@upload") == [visitor, str(5 << 20), "yes"]
        assert alive_status() == "503" and is_alive(notes.third)
        notes.home.shell("""nft 'table inet cut { chain input { type filter hook input priority -300; iifname != "lo" drop; }; }'""")
        assert alive_status() == "503"
        notes.home.shell("nft delete table inet cut")
    notes.settle()
    assert alive_status() == "200"
    notes.deploy()


def cut_off_proxy(notes: Notes) -> None:
    start_proxies(notes)
    with hung("run", notes.home, notes.standby):
        for _ in range(10):
            notes.wait_for_writes()
            assert all(map(is_alive, notes.machines)), "a proxy has closed, although only daemons have failed"
    rule = f"type filter hook input priority -300; ip saddr {{ {notes.home.address}, {notes.standby.address} }} drop;"
    notes.third.shell(f"nft 'table inet cut {{ chain input {{ {rule} }}; }}'")
    started = time.monotonic()
    until("the node refuses visitors", lambda: not is_alive(notes.third))
    say(f"  refused after {time.monotonic() - started:.1f} s")
    as_keepalived = ["setpriv", "--reuid=nobody", "curl", "-fsm3", "http://127.0.0.1/alive"]
    assert attempt(*notes.third.inside, *as_keepalived).returncode == CONNECTION_REFUSED and is_alive(notes.home)
    notes.third.shell("nft delete table inet cut")
    until("the node accepts visitors", lambda: is_alive(notes.third))


def failover_in_namespace(notes: Notes) -> None:
    def protected() -> dict[str, Any] | None:
        [instance] = json.loads(notes.pryvd("component", "show", name, "-o", "json"))["component"]["instances"]
        return instance if instance["state"] == "healthy" and (instance["standby"] or {}).get("in_sync") else None

    name = "_staging_notes"
    notes.pryvd("namespace", "create", "staging", "--domain", "staging.example.com")
    notes.deploy("", "--namespace", "staging")
    node = until("the standby is in sync", protected)["node"]
    notes.pryvd("exec", f"{name}/web", "--", "env", "QUERY_STRING=staged", "/www/cgi-bin/write")
    [home] = [machine for machine in notes.machines if machine.name == node]
    home.cut_power()
    until("the project fails over", lambda: (found := protected()) and found["node"] != node)
    notes.assert_has({"staged"}, project=name)
    home.power_on()
    notes.pryvd("component", "delete", name, "--purge", "--yes")


def purge(notes: Notes) -> None:
    notes.pryvd("component", "delete", "notes", "--purge", "--yes")
    for machine in notes.machines:
        until("nothing is left", lambda: "notes" not in machine.shell(f"ls {machine.data}/pryvd/homes {machine.data}/pryvd/mirrors || true"))


FAULTS = [machine_dies, power_cut_damages_containers, power_cut_loses_containers, standby_dies, all_machines_die, daemon_hangs, all_daemons_hang,
          sender_crashes, sender_hangs, receiver_crashes, receiver_hangs]
FAULTS += [random_reboots, standby_disk_is_reset_while_both_are_off, standby_disk_is_reset_while_all_are_off, loss_is_refused,
           standby_that_has_missed_nothing_takes_over, distant_standby, mirror_is_unmounted, lease_is_lifted]
FAULTS += [failover_is_reported, machine_reboots, all_machines_reboot, standby_returns_with_old_disk, home_returns_with_old_disk, failover_in_namespace]
OPERATIONS = [roles_are_swapped, machines_are_awaited, line_is_added_during_a_sync, replace_daemons, history, history_after_failover, history_after_move, backup, backup_job, backup_during_failover, scrub, rollback_with_data]
OPERATIONS += [new_image_without_standby, standby_is_the_default, drill_keeps_own_files]
HALF_DEAD = [*map(half_dead_step, half_dead.FAULTS), standby_disk_hangs, forced_failover, busy_machine, network_outage, cut_off_proxy, outdated_proxy]
STEPS = {step.__name__: step for step in [upgrade_mirror, *FAULTS, port_is_closed, standby_is_full, *OPERATIONS, without_fuse, *HALF_DEAD]}


def main() -> None:
    steps, folder = [STEPS[name] for name in sys.argv[1:] or list(STEPS)[1:]], Path(f"/tmp/pryvd-mirror-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    for machine in machines if upgrade_mirror in steps else []:
        machine.program = os.environ["RELEASED"]
    try:
        notes = Notes(machines)
        for step in steps:
            say(step.__name__)
            started = time.monotonic()
            step(notes)
            notes.settle()
            times = [started, *(at for at in list(notes.acknowledged.values()) if at > started)]
            say(f"  all {len(notes.acknowledged)} writes exist; longest pause {max(b - a for a, b in itertools.pairwise(times)):.1f} s")
        purge(notes)
    except AssertionError:
        for machine in [machine for machine in machines if machine.pid]:
            print(attempt(*machine.inside, "sh", "-c", f"tail {machine.data}/pryvd/mirrors/*/log").stdout)
        print(attempt(*machines[0].command("component", "show", "notes", seconds=5)).stdout)
        raise
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print(f"{len(steps)} passed, 0 failed, 0 skipped")


main()
