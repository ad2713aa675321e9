"""Every second that the archive offers can be restored, and a gap is shown and closed."""

import os
import random
import shutil
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from datetime import datetime, timezone
from pathlib import Path

import faults
from backups import make_mistake, newest
from lab import attempt, say, until
from projects import sql
from shop import Shop

EVENTS = int(os.environ.get("EVENTS", "10"))
RESTORES = int(os.environ.get("RESTORES", "10"))


def utc(second: float) -> str:
    return datetime.fromtimestamp(second, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")


def pass_second() -> int:
    """Returns a whole second that lies between the calls before and after this one."""
    second = int(time.time()) + 1
    until("that second has passed", lambda: time.time() > second)
    return second


@contextmanager
def repository_away() -> Iterator[None]:
    Path("repository").rename("away")
    yield
    # A running restic may have created a folder for its lock.
    shutil.rmtree("repository", ignore_errors=True)
    Path("away").rename("repository")


@contextmanager
def clone_at(shop: Shop, second: int) -> Iterator[Callable[[str], list[str]]]:
    """Yields a function that returns the lines of a query's result."""
    until("the archive has that second", lambda: newest(shop, "archive") > second, 150)
    name = f"at-{second}"
    shop.any.pryvd("component", "clone", "shop/db", name, "--at", utc(second))
    yield lambda statement: sql(shop, f"{name}/db", statement).splitlines()
    shop.any.pryvd("component", "delete", name, "--purge", "--yes", "--detach")


@dataclass
class Change:
    """A table or a database began or ceased to exist at some moment between two times."""

    name: str
    exists: bool
    began: float
    ended: float


def restore_random_seconds(shop: Shop) -> None:
    """Compares restores with a ledger of a random history. Needs backups."""
    ledger: list[Change] = []
    before_drops: list[int] = []

    def change(verb: str, name: str) -> None:
        began = time.time()
        shop.query(f"{verb} {name.split('_')[0]} {name}{' ()' if verb == 'create' and name.startswith('table') else ''}")
        ledger.append(Change(name, verb == "create", began, time.time()))

    def switch_over() -> None:
        shop.any.pryvd("component", "switchover", "shop/db")

    def drop(kind: str) -> None:
        name = f"{kind}_{len(ledger)}"
        change("create", name)
        if random.random() < 0.5:
            shop.history.writing.clear()
        before_drops.append(pass_second())
        change("drop", name)
        shop.history.writing.set()

    def lose_repository() -> None:
        with repository_away():
            for name in random.choices([name for name in events if name != "outage"], k=2):
                happen(name)

    def happen(name: str) -> None:
        say(f"  {name}")
        change("create", f"table_{len(ledger)}")
        events[name]()
        shop.settle()

    events: dict[str, Callable[[], object]] = {
        "failover": lambda: faults.cut_primary(shop),
        "switchover": switch_over,
        "dropped table": lambda: drop("table"),
        "dropped database": lambda: drop("database"),
        "full segment": lambda: shop.query("select pg_switch_wal()"),
        "outage": lose_repository,
    }
    start = pass_second() + 1
    history = [*events, *random.choices(list(events), k=max(0, EVENTS - len(events)))]
    for name in random.sample(history, len(history)):
        happen(name)
    end = pass_second()
    shop.history.writing.clear()

    # The result is open while a statement runs.
    seconds = [second for second in range(start, end + 1) if not any(item.began <= second <= item.ended for item in ledger)]
    chosen = random.sample(before_drops, min(len(before_drops), RESTORES // 2))
    offset = time.time() - time.monotonic()
    for second in chosen + random.sample(seconds, RESTORES - len(chosen)):
        with clone_at(shop, second) as ask:
            exists = {item.name: item.exists for item in ledger if item.ended < second}
            tables = ask("select tablename from pg_tables where tablename ~ '^table_'")
            # A half-dropped database has the connection limit -2.
            databases = ask("select datname from pg_database where datname ~ '^database_' and datconnlimit = -1")
            assert {*tables, *databases} == {name for name in exists if exists[name]}, (utc(second), tables, databases, ledger)
            for database in databases:
                shop.any.pryvd("exec", "-T", f"at-{second}/db", "psql", "-U", "shop", "-d", database, "-c", "table pg_am")
            stored = set(ask("select token from orders"))
            assert {token for _, token, at in shop.history.acknowledged if at + offset < second} <= stored, utc(second)
            assert all(shop.history.sent[token] + offset < second for token in stored), utc(second)
            say(f"  {utc(second)}: {len(stored)} orders, {len(tables)} tables and {len(databases)} databases, as in the ledger")
    shop.history.writing.set()


def reports_gap(shop: Shop) -> bool:
    """After a backup that found the repository missing, the log starts anew with the next one, and the alert names that failure."""
    has_last_job_failed = "failed" in shop.any.pryvd("job", "list").splitlines()[1].split()
    return any(has_last_job_failed or "has a gap" in alert["text"] for alert in shop.alerts("backup_failed"))


def close_gap(shop: Shop) -> None:
    """No machine has a segment that the repository lacks. Needs backups."""
    until("a backup", lambda: attempt(*shop.any.command("backup", "create", "shop.db/0")).returncode == 0)
    backup = newest(shop, "backup")
    with repository_away():
        [(segment,)] = shop.query("select pg_walfile_name(pg_switch_wal() - 1)")
        spooled = f"{shop.primary.data}/pryvd/homes/shop.db/*/pryvd-archive/{segment}.gz"
        shop.primary.shell(f"timeout 30 sh -c 'until rm {spooled}; do sleep 0.1; done'")
        shop.history.await_commits()
        lost = pass_second() + 2
        until("that second has passed", lambda: time.time() > lost)
    until("the alert", lambda: reports_gap(shop), 120)
    until("a new backup", lambda: newest(shop, "backup") > backup)
    until("the end of the alert", lambda: not shop.has_alert("backup_failed"))
    plan = attempt(*shop.any.command("component", "restore", "shop/db", "--at", utc(lost)))
    assert "does not cover that time" in plan.stdout + plan.stderr, plan
    shop.query("create table after_gap ()")
    with clone_at(shop, pass_second()) as ask:
        assert ask("select count(*) from after_gap") == ["0"]


def add_repository(shop: Shop) -> None:
    Path("repository").mkdir()
    shop.any.pryvd("backup", "setup", Path("repository").resolve())


def add_archive(shop: Shop) -> None:
    """Follows create_plain. The plan mentions the key once backups are set up, and the first backup starts by itself."""
    add_repository(shop)
    assert "x-pryvd: { archive: true }" in shop.apply(work_mem="6MB")
    shop.apply(line="archive: true")
    until("the first backup", lambda: newest(shop, "backup", "shop.db"))
    until("the backup of the other services", lambda: newest(shop, "backup", "shop/0"))


def restart_with_archive(shop: Shop) -> None:
    """A database without replicas continues its archive after a power cut, without a new backup."""
    backup = newest(shop, "backup")
    shop.query("create table before_cut ()")
    second = pass_second()
    machine = next(machine for machine in shop.machines for item in shop.instances() if item["id"] == "shop.db/0" and item["node"] == machine.name)
    machine.cut_power()
    machine.power_on()
    shop.history.await_commits()
    shop.query("drop table before_cut")
    with clone_at(shop, second) as ask:
        assert ask("select count(*) from before_cut") == ["0"]
    assert newest(shop, "backup") == backup


def reset_disk_with_archive(shop: Shop) -> None:
    """The only machine returns to an image of its disk, and writes other WAL at positions that are already archived."""
    [machine] = shop.machines
    shop.history.writing.clear()
    pass_second()
    machine.shell(f"fsfreeze -f {machine.data}; cp --sparse=always {machine.disk} {machine.disk}.old; fsfreeze -u {machine.data}")
    shop.query("create table undone as select generate_series(1, 10000)")
    second = pass_second()
    until("the archive has the table", lambda: newest(shop, "archive") > second)
    machine.cut_power()
    os.replace(f"{machine.disk}.old", machine.disk)
    machine.power_on()
    shop.history.writing.set()
    shop.settle()
    until("a new backup", lambda: newest(shop, "backup") > second, 150)
    shop.query("create table kept ()")
    with clone_at(shop, pass_second() + 1) as ask:
        assert ask("select to_regclass('undone'), to_regclass('kept')") == ["|kept"]


def make_bad_backup(shop: Shop) -> None:
    """The newest backup has a setting with which the server does not start, and an earlier one reaches as far."""
    until("the jobs end", lambda: "running" not in shop.any.pryvd("job", "list"))
    shop.query("alter system set shared_preload_libraries = 'plpgsql,pgoutput'")
    shop.any.pryvd("backup", "create", "shop/db")
    shop.query("alter system reset shared_preload_libraries")


def skip_bad_backup(shop: Shop) -> None:
    make_bad_backup(shop)
    at, _ = make_mistake(shop, "drop table orders")
    assert "plpgsql,pgoutput" in shop.any.pryvd("component", "restore", "shop/db", "--at", at, "--yes")
    shop.history.writing.set()


def restore_older_password(shop: Shop) -> None:
    """The data is from before a change of the password, and the restored database accepts only the new one."""

    def accepts(password: str) -> bool:
        login = f"host=db user=shop password='{password}'"
        return attempt(*shop.any.command("exec", "-T", "shop/db", "psql", login, "-c", "select")).returncode == 0

    def change(password: str) -> None:
        shop.password = password
        shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-c", f"alter role shop password $word${password}$word$")
        shop.apply()

    shop.history.writing.clear()
    pass_second()
    shop.any.pryvd("backup", "create", "shop")
    before = pass_second()
    if shop.values["line"]:
        until("the archive has that second", lambda: newest(shop, "archive") > before, 150)
    change("it's; \\ $$new")
    shop.any.pryvd("component", "restore", "shop/db" if shop.values["line"] else "shop", "--at", utc(before), "--yes")
    until("the new password", lambda: accepts(r"it\'s; \\ $$new"), 20)
    assert not accepts("secret")
    change("secret")
    shop.history.writing.set()


ALL = [make_bad_backup, skip_bad_backup, restore_older_password, restore_random_seconds, close_gap, add_archive,
       restart_with_archive, reset_disk_with_archive, add_repository]
