#!/usr/bin/env python3
"""Measures what reboots, failures, moves and restores cost a large mirrored project, and fails if a limit is exceeded. Requires root."""

import argparse
import contextlib
import math
import os
import shutil
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from meter import MIB, Meter, MeteredMachine
from project import COPY_SECONDS, Project

from lab import attempt, enter, run, say, until
from reboots import shut_down

HERE = Path(__file__).resolve().parent
BASELINE_SECONDS, REBOOT_SECONDS, POWER_CUT_SECONDS, BACKUP_SECONDS = 30, 25, 60, 600
LINK_MEGABITS = 100
TUNNEL = "pryvd0"


def await_time(deadline: float) -> None:
    until("the time has come", lambda: time.time() >= deadline, math.inf)


class Benchmark:
    def __init__(self, project: Project, checks_times: bool, interruptions: int) -> None:
        self.project, self.checks_times, self.interruptions, self.event = project, checks_times, interruptions, ""
        self.idle_rates: dict[str, float] = {}
        self.rows: list[tuple[str, str, float, float, str]] = []

    def record(self, what: str, value: float, limit: float, unit: str) -> None:
        self.rows.append((self.event, what, value, limit if self.checks_times or unit != "s" else math.inf, unit))
        say(f"  {what}: {value:.1f} {unit}")

    def measure(self) -> Meter:
        return Meter(self.project.machines)

    def measure_idle(self) -> None:
        meter = self.measure()
        await_time(meter.started + BASELINE_SECONDS)
        meter.stop()
        self.idle_rates = {role: meter.bytes[getattr(self.project, role)] / meter.seconds for role in ("home", "standby", "third")}

    def record_cost(self, meter: Meter, only: MeteredMachine | None = None, since: float = 0) -> None:
        """Subtracts the bytes of an equally long run without the event. A single machine counts from its return."""
        meter.stop()
        idle = self.idle_rates["standby"] * (time.time() - since) if only else sum(self.idle_rates.values()) * meter.seconds
        cost = (meter.bytes[only] if only else sum(meter.bytes.values())) - idle
        self.record("cost", max(cost, 0) / MIB, 0.02 * self.project.bytes / MIB + 128, "MiB")

    def record_background_check(self) -> None:
        if self.project.is_checking():
            meter = self.measure()
            until("the check ends", lambda: not self.project.is_checking(), COPY_SECONDS, 1)
            meter.stop()
            self.record("background check", meter.seconds, math.inf, "s")
            self.record("its cost", max(0, meter.bytes[self.project.home] - self.idle_rates["home"] * meter.seconds) / MIB, math.inf, "MiB")

    def record_return(self, machine: MeteredMachine, meter: Meter, limit: float, counts_all: bool) -> None:
        returned = time.time()
        machine.power_on()
        self.project.await_sync()
        self.record("in sync after its return", time.time() - returned, limit, "s")
        self.record_cost(meter, None if counts_all else machine, returned)

    def first_copy(self) -> None:
        """The standby's process is killed for each interruption."""
        project, meter = self.project, self.measure()
        project.deploy("--detach", standby="continuous")
        standby = project.named(until("a standby is chosen", lambda: project.instance()["standby"].get("node")))
        for number in range(1, self.interruptions + 1):
            until("the copy advances", lambda: standby.link_bytes - meter.first[standby][1] > project.bytes * number / (self.interruptions + 1.5), COPY_SECONDS, 0.05)
            for receiver in standby.find("mirror-process receive "):
                os.kill(receiver, signal.SIGKILL)
        project.await_sync()
        meter.stop()
        self.record("sent", standby.received_on(TUNNEL) / project.bytes, 1.2, "times the data")
        self.record("on all links, with the overhead of WireGuard", meter.sent / project.bytes, math.inf, "times the data")
        self.record("memory of an end", meter.memory / 1e6, 200, "MB")
        self.record("duration", meter.seconds, math.inf, "s")

    def reboot(self, machine: MeteredMachine) -> None:
        meter = self.measure()
        shut_down(machine)
        await_time(time.time() + REBOOT_SECONDS)
        self.record_return(machine, meter, limit=30, counts_all=True)

    def standby_reboots(self) -> None:
        self.reboot(self.project.standby)

    def home_reboots(self) -> None:
        self.reboot(self.project.home)

    def standby_loses_power(self) -> None:
        standby, meter = self.project.standby, self.measure()
        standby.cut_power()
        await_time(time.time() + POWER_CUT_SECONDS)
        self.record_return(standby, meter, limit=60, counts_all=False)

    def home_loses_power(self) -> None:
        project = self.project
        home, standby, points = project.home, project.standby, until("there is a history", project.history, 300, 2)
        meter = self.measure()
        home.cut_power()
        died = time.time()
        self.record("failover", project.downtime(died), 15, "s")
        await_time(died + POWER_CUT_SECONDS)
        self.record("more space", 100 * meter.growth[standby] / project.bytes, 2, "% of the data")
        assert set(points) & set(project.history()), "the history is gone"
        self.record_return(home, meter, limit=60, counts_all=False)

    def hand_over(self, *command: str) -> None:
        project, started = self.project, time.time()
        project.any.pryvd("component", "restart", "ledger", "--yes")
        restart = project.downtime(started)
        project.settle()
        meter = self.measure()
        project.any.pryvd(*command)
        self.record("down beyond a restart", project.downtime(meter.started) - restart, 3, "s")
        self.record("in sync", project.await_sync(), 10, "s")
        self.record_cost(meter)

    def move(self) -> None:
        self.hand_over("component", "move", "ledger/0", "--to", self.project.standby.name)

    def drain(self) -> None:
        home = self.project.home
        self.hand_over("node", "drain", home.name, "--yes")
        home.pryvd("node", "restore", home.name)

    def keep_in_history(self) -> tuple[float, bytes]:
        """Returns a time at which the history has a new file of 10 MB, and that file."""
        project, content = self.project, os.urandom(10**7)
        (project.folder / "document").write_bytes(content)
        project.await_sync()
        before = set(project.history())
        until("two more points exist", lambda: len(set(project.history()) - before) > 1, 600, 2)
        await_time((moment := math.ceil(time.time())) + 1)
        (project.folder / "document").unlink()
        return moment, content

    def undo(self, limit: float, content: bytes, undone_since: float, *command: str) -> None:
        project, meter = self.project, self.measure()
        project.any.pryvd(*command, "--yes")
        project.undone.append((undone_since, time.time()))
        self.record("duration", time.time() - meter.started, limit, "s")
        project.await_sync()
        self.record_cost(meter)
        assert (project.folder / "document").read_bytes() == content

    def one_file(self) -> None:
        moment, content = self.keep_in_history()
        meter = self.measure()
        self.project.any.pryvd("cp", "ledger/0:document", "document", "--at", time.strftime("%FT%TZ", time.gmtime(moment)))
        self.record("duration", time.time() - meter.started, 10, "s")
        self.record_cost(meter)
        assert Path("document").read_bytes() == content

    def restore(self) -> None:
        started = time.time()
        moment, content = self.keep_in_history()
        self.undo(30, content, started, "component", "restore", "ledger", "--at", time.strftime("%FT%TZ", time.gmtime(moment)))

    def rollback(self) -> None:
        project, content, started = self.project, os.urandom(10**7), time.time()
        (project.folder / "document").write_bytes(content)
        project.deploy(update={"rollback": "data"})
        (project.folder / "document").unlink()
        self.undo(30, content, started, "component", "rollback", "ledger", "--data")

    def slow_backup(self) -> None:
        """restic is stopped meanwhile, and the standby must catch up once."""
        project, meter = self.project, self.measure()
        standby = project.standby
        project.any.pryvd("backup", "setup", Path("repository").resolve(), "--schedule", "none")
        restic = until("the backup reads the data", lambda: standby.find("restic .*--host ledger"), 300, 0.05)[0]
        os.kill(restic, signal.SIGSTOP)
        before = set(project.history())
        [sender] = project.home.find("mirror-process send ")
        os.kill(sender, signal.SIGKILL)
        await_time(time.time() + REBOOT_SECONDS)
        self.record("in sync after a restart", project.await_sync(), BACKUP_SECONDS / 2, "s")
        await_time(meter.started + BACKUP_SECONDS)
        assert len(set(project.history()) - before) > 1, "the history has stopped"
        self.record("more space", meter.stop().growth[standby] / MIB, 0.02 * project.bytes / MIB + 128, "MiB")
        os.kill(restic, signal.SIGCONT)
        until("the backup ends", lambda: standby.name in project.any.pryvd("backup", "list", "ledger"), COPY_SECONDS, 2)

    @contextlib.contextmanager
    def slow_link(self, loss: float) -> Iterator[None]:
        """Only the home's machine is behind this link. Its rate and its route are set in its own namespace."""
        home = self.project.home
        command = [sys.executable, HERE / "line.py", "near", "far", "5", str(loss)]
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as line:
            line.stdout.readline()
            links = ["add cable up type bridge", "set far master switch up", "set near master cable up", f"set {home.name} master cable"]
            run("ip", "-batch", "-", text="".join(f"link {link}\n" for link in links))
            home.shell(f"ip route replace 10.77.0.0/24 dev eth0 congctl cubic; tc qdisc add dev eth0 root tbf rate {LINK_MEGABITS}mbit burst 256k latency 30ms")
            yield
            home.shell("tc qdisc delete dev eth0 root")
            run("ip", "-batch", "-", text=f"link set {home.name} master switch\nlink delete cable\n")

    def upload(self, loss: float) -> None:
        def write(name: str) -> int:
            with (project.folder / name).open("wb") as file:
                while time.time() < started + 30:
                    file.write(os.urandom(MIB))
                return file.tell()

        project, drops = self.project, 0
        with self.slow_link(loss), ThreadPoolExecutor() as pool:
            project.await_sync()
            started = time.time()
            uploads = [pool.submit(write, name) for name in ("video-1", "video-2")]
            while not all(upload.done() for upload in uploads):
                drops += not project.is_in_sync()
                await_time(time.time() + 0.5)
            megabits = 8 * sum(upload.result() for upload in uploads) / (time.time() - started) / 1e6
        durations = [commit.ended - commit.started for commit in project.commits(started)]
        self.record("99 % of commits", statistics.quantiles(durations, n=100, method="inclusive")[-1], 1, "s")
        self.record("not in sync", drops, 0, "samples")
        self.record("uploads", megabits, math.inf, "Mbit/s")
        for name in ("video-1", "video-2"):
            (project.folder / name).unlink()

    def uploads(self) -> None:
        self.upload(loss=0)

    def uploads_with_loss(self) -> None:
        self.upload(loss=0.01)

    def run(self, events: list[Callable[["Benchmark"], None]]) -> None:
        self.project.create()
        for event in [Benchmark.first_copy, Benchmark.measure_idle, *events]:
            self.event = event.__name__
            say(f"{self.event}, at a load of {os.getloadavg()[0]:.1f}")
            event(self)
            self.record_background_check()
            self.project.settle()


EVENTS = [Benchmark.move, Benchmark.drain, Benchmark.standby_reboots, Benchmark.home_reboots, Benchmark.standby_loses_power]
EVENTS += [Benchmark.home_loses_power, Benchmark.one_file, Benchmark.restore, Benchmark.rollback, Benchmark.uploads]
EVENTS += [Benchmark.uploads_with_loss, Benchmark.slow_backup]


def main() -> int:
    events = {event.__name__: event for event in EVENTS}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--scale", type=float, default=1, help="1 stands for 10 GB in 500,000 files, and needs 45 GB of disk space")
    parser.add_argument("--only", nargs="*", choices=events, default=events, metavar="EVENT", help=", ".join(events))
    parser.add_argument("--interruptions", type=int, default=5, help="how often the first copy is interrupted")
    parser.add_argument("--without-times", action="store_true", help="checks only bytes, for a busy machine")
    options = parser.parse_args()
    enter(folder := Path(f"/var/tmp/pryvd-costs-{time.time_ns() // 1000}"))
    say(f"logs in {folder}")
    benchmark = Benchmark(Project(options.scale), not options.without_times, options.interruptions)
    try:
        benchmark.run([events[name] for name in options.only])
    except AssertionError:
        print(attempt(*benchmark.project.any.command("component", "show", "ledger", seconds=5)).stdout)
        raise
    finally:
        for machine in benchmark.project.machines:
            machine.keep_logs()
        print("| event | measurement | result | limit |\n|---|---|---|---|")
        for event, what, value, limit, unit in benchmark.rows:
            print(f"| {event} | {what} | {value:.2f} {unit} | {'' if limit == math.inf else f'{limit:.4g}'}{' MISSED' * (value > limit)} |")
    if not (missed := sum(value > limit for _, _, value, limit, _ in benchmark.rows)):
        shutil.rmtree(folder)
    print(f"{len(benchmark.rows) - missed} passed, {missed} failed, 0 skipped")
    return 1 if missed else 0


sys.exit(main())
