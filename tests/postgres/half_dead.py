"""Machines that fail without dying. The same faults run under replicated PostgreSQL and under a continuous standby.

HOMES_DISK=1 gives the data folders a disk of their own, so that the daemon outlives it. TIME_LIMITS=1 checks the outage.
"""

import os
import re
import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass

from alerts import find_alerts
from lab import HOMES_DISK, Machine, attempt, run, say, until

ENGINE = "^(podman .*system service|dockerd)"
GUARD = "^[^ ]*pryvd(-guard)? guard "
SERVICE = "^(httpd|postgres) "
MAX_OUTAGE = 30
NETWORK_OUTAGE, MAX_RECOVERY = 12, 8
BUSY_SECONDS = int(os.environ.get("BUSY_SECONDS", "60"))


@dataclass(frozen=True)
class Workload:
    home: Machine
    bystander: Machine
    # Returns when another machine has taken over and accepts writes.
    await_failover: Callable[[], object]


@dataclass(frozen=True)
class Fault:
    inject: Callable[[Workload], AbstractContextManager[None]]
    alert: str


@contextmanager
def stopped(pids: list[int]) -> Iterator[None]:
    assert pids
    run("kill", "-STOP", *pids)
    try:
        yield
    finally:
        # nsenter stops when its child does.
        attempt("kill", "-CONT", *pids, *run("pgrep", "-x", "nsenter").split())


@contextmanager
def disk_hangs(work: Workload) -> Iterator[None]:
    work.home.shell(f"fsfreeze -f {work.home.homes_mount}")
    try:
        yield
    finally:
        work.home.shell(f"fsfreeze -u {work.home.homes_mount}")


@contextmanager
def disk_fails(work: Workload) -> Iterator[None]:
    work.home.break_disk(work.home.homes_mount)
    yield
    work.home.cut_power()
    work.home.power_on()


@contextmanager
def disk_is_full(work: Workload) -> Iterator[None]:
    filler = f"{work.home.homes_mount}/filler"
    work.home.spawn("filler", "sh", "-c", f"touch {filler}; while [ ! -d /run/enough ]; do fallocate -l 1T {filler}; sleep 1; done; rm {filler}; rmdir /run/enough")
    yield
    work.home.shell("mkdir /run/enough")


@contextmanager
def engine_dies(work: Workload) -> Iterator[None]:
    attempt("kill", "-KILL", *work.home.find(ENGINE), *work.home.find(SERVICE))
    yield
    (work.home.folder / "engine.sock").unlink(missing_ok=True)
    work.home.start_engine()


@contextmanager
def engine_hangs(work: Workload) -> Iterator[None]:
    with stopped(work.home.find(ENGINE)):
        attempt("kill", "-KILL", *work.home.find(SERVICE))
        yield


@contextmanager
def guard_hangs(work: Workload) -> Iterator[None]:
    """The daemon hangs too, so that only the kernel can end the lease."""
    with stopped(work.home.find(GUARD) + work.home.find("^[^ ]*pryvd run ")):
        run("ip", "link", "set", work.home.name, "nomaster")
        assert work.home.find(SERVICE)
        until("the node is dead", lambda: "'state': 'dead'" in str(work.bystander.api("Nodes/ListNodes")))
        assert not work.home.find(SERVICE), "the old copy still runs"
        yield
        run("ip", "link", "set", work.home.name, "master", "switch")


@contextmanager
def other_guard_hangs(work: Workload) -> Iterator[None]:
    with stopped(work.bystander.find(GUARD)):
        work.home.cut_power()
        yield
    work.home.power_on()


FAULTS = [
    Fault(disk_hangs, "machine_fault" if HOMES_DISK else "machine_fault|node_dead"),
    Fault(disk_fails, "machine_fault" if HOMES_DISK else "machine_fault|node_dead"),
    Fault(disk_is_full, "disk_problem"),
    Fault(engine_dies, "machine_fault"),
    Fault(engine_hangs, "machine_fault"),
    Fault(guard_hangs, "node_dead"),
    Fault(other_guard_hangs, "node_dead"),
]


def alerts_of(machine: Machine) -> str:
    return attempt(*machine.command("alert", "list", "-o", "json", seconds=5)).stdout


def check(fault: Fault, work: Workload) -> None:
    started = time.monotonic()
    with fault.inject(work):
        work.await_failover()
        say(f"  another machine takes writes after {(outage := time.monotonic() - started):.1f} s")
        assert outage <= MAX_OUTAGE or not os.environ.get("TIME_LIMITS")
        until(f"the alert {fault.alert} is raised", lambda: re.search(fault.alert, alerts_of(work.bystander)))
        find_alerts(lambda *words: attempt(*work.bystander.command(*words, seconds=5)))
    until("the alert has ended", lambda: '"alerts"' in (found := alerts_of(work.bystander)) and "machine_fault" not in found)


def separate(machines: list[Machine], await_writes: Callable[[], object]) -> None:
    """Cuts all machines off from each other for longer than a lease."""
    for machine in machines:
        run("bridge", "link", "set", "dev", machine.name, "isolated", "on")
    time.sleep(NETWORK_OUTAGE)  # This is the duration of the fault.
    for machine in machines:
        run("bridge", "link", "set", "dev", machine.name, "isolated", "off")
    repaired = time.monotonic()
    await_writes()
    say(f"  writes have resumed {(recovery := time.monotonic() - repaired):.1f} s after the repair")
    assert recovery <= MAX_RECOVERY or not os.environ.get("TIME_LIMITS")


def saturate(machine: Machine) -> None:
    """Keeps the disk and the CPUs busy, which must cause neither a failover nor an alert."""
    writer = f"while :; do dd if=/dev/zero of={machine.homes_mount}/busy$0 bs=1M count=200 conv=notrunc,fsync status=none; done"
    for number, loop in enumerate([writer] * 4 + ["while :; do :; done"] * (os.cpu_count() or 1)):
        machine.spawn("busy", "timeout", str(BUSY_SECONDS), "sh", "-c", loop, str(number))
    end = time.monotonic() + BUSY_SECONDS
    while time.monotonic() < end:
        time.sleep(5)  # This is the duration of the fault.
        assert "machine_fault" not in alerts_of(machine)
    until("the load has ended", lambda: not machine.find("while :"))
    machine.shell(f"rm {machine.homes_mount}/busy?")
