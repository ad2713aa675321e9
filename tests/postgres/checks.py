"""What the database's checks and hooks cost, and what must not disturb them."""

import os
import time
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, closing, suppress
from pathlib import Path
from typing import Any

import psycopg2
from faults import await_failover
from half_dead import stopped
from history import connect
from lab import Machine, say, until
from shop import Shop

IDLE_SECONDS = int(os.environ.get("IDLE_SECONDS", "60"))
# Longer than three failed checks, and than the life of the session that the checks use.
FULL_SECONDS = 60


def full_connections(shop: Shop) -> None:
    """The application is a superuser and takes every connection that becomes free. Its open connections keep working."""
    machine = shop.primary

    def open_connection() -> Any:
        machine.join_network()
        return closing(connect(shop.host_of(machine)))

    evict = "select pg_terminate_backend(pid) from pg_stat_activity where backend_type = 'client backend' and usename ~ '^pryvd'"
    with ExitStack() as pool, ThreadPoolExecutor(1) as thread:
        first = pool.enter_context(thread.submit(open_connection).result())
        refused_since = None
        while refused_since is None or time.monotonic() < refused_since + FULL_SECONDS:
            try:
                pool.enter_context(thread.submit(open_connection).result())
            except psycopg2.OperationalError as error:
                assert "too many clients" in str(error), error
                refused_since = refused_since or time.monotonic()
                first.cursor().execute(evict)
                shop.history.await_commits()
        assert shop.is_settled()


def hung_engines(shop: Shop) -> None:
    """A failover needs no container engine on the followers' machines."""
    old = shop.primary
    with stopped([pid for machine in shop.holding("follower") for pid in machine.find("^(podman .*system service|dockerd)")]):
        old.cut_power()
        await_failover(shop, old)
    old.power_on()


def hung_postmaster(shop: Shop) -> None:
    """Open sessions still work, including that of the checks, but nobody can connect."""
    postmaster = shop.primary.find("^postgres .*config_file")[:1]
    with stopped(postmaster):
        until("the check fails", lambda: not shop.is_settled(), 120)
    until("the server is stopped", lambda: not Path(f"/proc/{postmaster[0]}").exists())


def cpu_seconds(machine: Machine) -> Counter[str]:
    """Returns the CPU time by program. That of an ended process counts for its parent."""
    seconds: Counter[str] = Counter()
    for pid in machine.processes():
        with suppress(OSError):
            name, _, fields = Path(f"/proc/{pid}/stat").read_text().partition("(")[2].rpartition(")")
            if name == "pryvd":
                name += " " + Path(f"/proc/{pid}/cmdline").read_text().split("\0")[1]
            seconds[name] += sum(map(int, fields.split()[11:15])) / os.sysconf("SC_CLK_TCK")
    return seconds


def report_idle(shop: Shop) -> None:
    """Measures the CPU time of the machines without clients. The database's checks must open few connections."""
    sessions = "select sessions from pg_stat_database where datname = 'postgres'"
    shop.history.writing.clear()
    [(sessions_before,)] = shop.query(sessions)
    before = [cpu_seconds(machine) for machine in shop.machines]
    time.sleep(IDLE_SECONDS)
    for machine, earlier in zip(shop.machines, before, strict=True):
        used = cpu_seconds(machine)
        used.subtract(earlier)
        shares = ", ".join(f"{name} {seconds / IDLE_SECONDS:.1%}" for name, seconds in used.most_common(8) if seconds > 0)
        say(f"  {machine.name}: {used.total() / IDLE_SECONDS:.1%} of a core ({shares})")
    [(sessions_after,)] = shop.query(sessions)
    say(f"  {sessions_after - sessions_before} new connections to the primary")
    assert sessions_after - sessions_before <= 2 + IDLE_SECONDS / 15
    shop.history.writing.set()


ALL = [full_connections, hung_engines, hung_postmaster, report_idle]
