"""The faults of each row of the tables. Each function causes its fault, yields, and then does what the manual tells the operator."""

import time
from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from dataclasses import dataclass

import half_dead
from installation import Installation
from lab import TIMEOUT, Machine, attempt, run, until
from ledger import ONE_MACHINE, OTHER_PROJECTS, THREE_MACHINES, TWO_MACHINES, Site
from remote import on_laptop, start_sshd

DAEMON = "^[^ ]*pryvd run "
# Longer than every lease and failover delay.
LONG = 130
Injection = Callable[[Installation], AbstractContextManager[None]]


@dataclass(frozen=True)
class Fault:
    inject: Injection
    row: str
    # The fault lasts at least this many seconds, and until all failovers have ended.
    seconds: int = 0
    # The projects run for this many seconds before the fault, so that their copies are as old as in normal operation.
    lead_time: int = 0
    # The fault comes at least this many seconds after the test's only backup job.
    min_age: int = 0
    # The row to which "As without that fault" refers.
    other_row: str = ""
    # A restore also undoes the writes that were made after the fault.
    undoes_later_writes: bool = False
    site: Site = THREE_MACHINES

    @property
    def name(self) -> str:
        return self.inject.__name__


@contextmanager
def switched_off(*machines: Machine) -> Iterator[None]:
    for machine in machines:
        machine.cut_power()
    yield
    for machine in machines:
        machine.power_on()


@contextmanager
def disconnected(*machines: Machine) -> Iterator[None]:
    for machine in machines:
        run("ip", "link", "set", machine.name, "nomaster")
    yield
    for machine in machines:
        run("ip", "link", "set", machine.name, "master", "switch")


@contextmanager
def daemons_ended(signal: str, *machines: Machine) -> Iterator[None]:
    run("kill", f"-{signal}", *(pid for machine in machines for pid in machine.find(DAEMON)))
    yield
    for machine in machines:
        machine.start_daemon()


def on_home(inject: Callable[[half_dead.Workload], AbstractContextManager[None]]) -> Injection:
    def injection(site: Installation) -> AbstractContextManager[None]:
        return inject(half_dead.Workload(site.home, site.others[0], site.await_writes))

    injection.__name__ = inject.__name__
    return injection


@contextmanager
def program_crashes(site: Installation) -> Iterator[None]:
    attempt("kill", "-KILL", *site.home.find(half_dead.SERVICE))
    yield


@contextmanager
def drain(site: Installation) -> Iterator[None]:
    site.pryvd("node", "drain", site.home.name, "--yes")
    yield
    site.pryvd("node", "restore", site.home.name)


@contextmanager
def all_daemons_fail(site: Installation) -> Iterator[None]:
    """One hangs, one crashes, and one is stopped."""
    with daemon_hangs(site), daemons_ended("KILL", site.others[0]), daemons_ended("TERM", site.others[1]):
        yield


def daemon_hangs(site: Installation) -> AbstractContextManager[None]:
    return half_dead.stopped(site.home.find(DAEMON))


def daemon_is_stopped(site: Installation) -> AbstractContextManager[None]:
    return daemons_ended("TERM", site.home)


def machine_is_cut_off(site: Installation) -> AbstractContextManager[None]:
    return disconnected(site.home)


@contextmanager
def guard_hangs(site: Installation) -> Iterator[None]:
    with half_dead.stopped(site.home.find(half_dead.GUARD)), disconnected(site.home):
        yield


def machine_is_off(site: Installation) -> AbstractContextManager[None]:
    return switched_off(site.home)


def others_are_off(site: Installation) -> AbstractContextManager[None]:
    return switched_off(*site.others)


def all_are_cut_off(site: Installation) -> AbstractContextManager[None]:
    return disconnected(*site.machines)


def all_lose_power(site: Installation) -> AbstractContextManager[None]:
    return switched_off(*site.machines)


@contextmanager
def machine_is_lost(site: Installation) -> Iterator[None]:
    with switched_off(site.home):
        yield
        site.home.erase()
    site.home.join(site.others[0])
    site.pryvd("backup", "restore", "--lost", "--yes")


@contextmanager
def voter_is_lost(site: Installation) -> Iterator[None]:
    with switched_off(site.home):
        yield
        until("the survivor has no quorum", lambda: not site.others[0].api("Cluster/GetStatus").get("quorum"))
        failover = ["--socket", site.others[0].socket, "failover", "mirrored", "--yes"]
        assert "add --machine-off" in attempt(site.others[0].program, *failover).stderr, "a script must state that the machine is off"
        on_laptop(*failover, "--machine-off")
        site.home.erase()
    site.home.join(site.others[0])


@contextmanager
def needed_machine_is_lost(site: Installation) -> Iterator[None]:
    with switched_off(site.home):
        yield
        site.pryvd("failover", "tied", "--machine-off", "--force", "--yes")
        site.home.erase()
    site.home.join(site.others[0])


@contextmanager
def mistake(site: Installation) -> Iterator[None]:
    second = int(time.time()) + 1
    until("that second has passed", lambda: time.time() > second)
    for ledger in site.ledgers.values():
        ledger.delete_data(site.home)
    yield
    for ledger in site.ledgers.values():
        site.pryvd("component", "restore", ledger.name, "--at", time.strftime("%FT%TZ", time.gmtime(second)), "--yes")


@contextmanager
def all_are_lost(site: Installation) -> Iterator[None]:
    with switched_off(*site.machines):
        yield
        for machine in site.machines:
            machine.erase()
    for machine in site.machines:
        until("the daemon listens", machine.socket.exists)
    on_laptop("cluster", "restore", "lab", *map(start_sshd, site.machines), "--yes", "--timeout", f"{TIMEOUT}s")


def common_faults(site: Site) -> list[Fault]:
    """Returns the faults of the second table that need no command."""
    others = [Fault(others_are_off, "All other machines are off", 30, site=site)] if site.size > 1 else []
    return [Fault(program_crashes, CRASH, site=site), *others, Fault(machine_is_off, OFF, 60, site=site)]


CRASH = "The program crashes"
OFF = "Its machine is off for a minute"
ONE_DAEMON = "Only the daemon on its machine hangs or stays stopped"
CUT_OFF = "Its machine is cut off from the other two"
LOST = "Its machine is lost"
FROZEN_GUARD = "Its machine is lost or cut off while a guard is frozen"
BROKEN_DISK = "Its disk hangs or returns errors"
BROKEN_ENGINE = "Its container engine dies or hangs, and a container ends"
NO_MAJORITY = "The other two machines are off, or all three are cut off from each other"
# Each group runs as one job of 'make test-all'.
GROUPS = {
    "processes": [
        Fault(program_crashes, CRASH),
        Fault(drain, "You move it off a machine"),
        Fault(all_daemons_fail, "All daemons hang, crash or stay stopped", LONG),
        Fault(daemon_hangs, ONE_DAEMON),
        Fault(daemon_is_stopped, ONE_DAEMON),
        Fault(guard_hangs, FROZEN_GUARD, LONG, other_row=CUT_OFF),
    ],
    "machines": [
        Fault(machine_is_cut_off, CUT_OFF),
        Fault(machine_is_off, OFF, 60),
        Fault(others_are_off, NO_MAJORITY, LONG),
        Fault(all_are_cut_off, NO_MAJORITY, LONG),
        Fault(all_lose_power, "All machines lose power"),
    ],
    "disks": [
        Fault(on_home(half_dead.disk_hangs), BROKEN_DISK),
        Fault(on_home(half_dead.disk_fails), BROKEN_DISK),
        Fault(on_home(half_dead.disk_is_full), "Its disk is full", LONG + 30),
        Fault(on_home(half_dead.engine_dies), BROKEN_ENGINE, LONG + 30),
        Fault(on_home(half_dead.engine_hangs), BROKEN_ENGINE),
    ],
    "losses": [
        Fault(machine_is_lost, LOST, lead_time=100),
        Fault(mistake, "Data is deleted by mistake, and you notice within an hour", 60, lead_time=100, undoes_later_writes=True),
        Fault(on_home(half_dead.other_guard_hangs), FROZEN_GUARD, other_row=LOST),
        Fault(all_are_lost, "All machines are lost"),
    ],
    # The first backup must be older than the loss that the table allows.
    "one": [*common_faults(ONE_MACHINE), Fault(all_are_lost, LOST, min_age=330, site=ONE_MACHINE)],
    "two": [*common_faults(TWO_MACHINES), Fault(voter_is_lost, LOST, site=TWO_MACHINES)],
    "projects": [*common_faults(OTHER_PROJECTS), Fault(needed_machine_is_lost, LOST, site=OTHER_PROJECTS)],
}
