"""Backups, the WAL archive and clones."""

import json
import time
from datetime import datetime, timezone
from pathlib import Path

from lab import TIMEOUT, attempt, say, until
from shop import Shop


def newest(shop: Shop, role: str, service: str = "shop/db") -> float:
    time.sleep(3)  # Each listing starts restic twice.
    copies = json.loads(shop.any.pryvd("data", "list", service, "-o", "json"))["copies"]
    return max((datetime.fromisoformat(copy["time"]).timestamp() for copy in copies if copy["role"] == role), default=0)


def set_up_backups(shop: Shop) -> None:
    """The first backup starts by itself."""
    Path("repository").mkdir()
    shop.any.pryvd("backup", "setup", Path("repository").resolve())
    until("the first backup", lambda: newest(shop, "backup"), TIMEOUT)
    until("the backup of the state", lambda: "cluster" in shop.any.pryvd("backup", "list").split())


def verify_backup(shop: Shop) -> None:
    assert "shop.db/0" in shop.any.pryvd("backup", "list", "shop")
    shop.any.pryvd("backup", "verify", "shop")


def archive_without_padding(shop: Shop) -> None:
    """A padded segment would delay commits until the followers have received it."""
    position = "select pg_current_wal_lsn() - '0/0'"
    [(before,)], started = shop.query(position), time.time()
    until("two uploads", lambda: newest(shop, "archive") > started + 31)
    assert shop.query(position)[0][0] - before < 8 << 20


def fill_segments(shop: Shop) -> None:
    """A later restore then needs whole segments as well as an unfinished one."""
    shop.query("select pg_logical_emit_message(true, 'test', repeat('x', 1 << 20)) from generate_series(1, 40)")


def make_mistake(shop: Shop, statement: str) -> tuple[str, int]:
    """Returns the second before the mistake, and the number of orders at that time."""
    shop.history.writing.clear()
    before = int(time.time()) + 2
    until("that second has passed", lambda: time.time() > before + 0.5)
    [(count,)] = shop.query("select count(*) from orders")
    shop.query(statement)
    until("the archive has the mistake", lambda: newest(shop, "archive") > before + 1)
    return datetime.fromtimestamp(before, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ"), count


def restore_to_second(shop: Shop) -> None:
    at, _ = make_mistake(shop, "drop table orders")
    say(shop.any.pryvd("component", "restore", "shop", "--at", at, "--yes"))
    shop.history.writing.set()


def clone_to_second(shop: Shop) -> None:
    at, count = make_mistake(shop, "alter table orders rename to gone")
    shop.query("alter table gone rename to orders")
    shop.any.pryvd("component", "clone", "shop", "before", "--at", at)
    assert int(shop.any.pryvd("exec", "-T", "before/db", "psql", "-U", "shop", "-Atc", "select count(*) from orders")) == count
    shop.any.pryvd("component", "delete", "before", "--purge", "--yes")
    shop.history.writing.set()


def rehearse(shop: Shop) -> None:
    """The clone gets the database and the other volumes. Its migration fails if there are no orders."""
    shop.others = shop.others.replace("cache: true", "cache: false")
    shop.apply()
    others = shop.others
    shop.others = others.replace("create table if not exists migrated ()", "select 1 / count(*) from orders; drop table orders")
    shop.any.pryvd("component", "apply", shop.write(), "--rehearse", "--yes")
    shop.others = others


def lose_repository(shop: Shop) -> None:
    def has_alert() -> bool:
        shop.history.await_commits()
        return any("is not being archived" in alert["text"] for alert in shop.alerts())

    Path("repository").rename("away")
    until("the alert", has_alert)
    Path("away").rename("repository")
    until("the end of the alert", lambda: not has_alert())


def tablespace(shop: Shop) -> None:
    """A backup fails instead of leaving the tablespace out."""
    for copy in ("0", "0.1", "0.2"):
        shop.any.pryvd("exec", "-T", f"shop.db/{copy}", "--", "gosu", "postgres", "mkdir", "/var/lib/pryvd-replica/space")
    shop.query("create tablespace fast location '/var/lib/pryvd-replica/space'")
    refusal = attempt(*shop.any.command("backup", "create", "shop"))
    shop.query("drop tablespace fast")
    assert refusal.returncode and "tablespaces are not supported" in refusal.stdout + refusal.stderr, refusal


ALL = [set_up_backups, verify_backup, archive_without_padding, fill_segments, restore_to_second, clone_to_second,
       tablespace, rehearse, lose_repository]
