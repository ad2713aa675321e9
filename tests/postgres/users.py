"""Erasing users from the database, its copies and its archive."""

import contextlib
import threading
from collections.abc import Iterator

import psycopg2
from backups import make_mistake
from lab import attempt, say, until
from shop import Shop

# The delay leaves time to notice a database that serves before the hook has run.
DELETE = """[sh, -c, 'sleep 2; echo "delete from people where name = :''name''" | psql -U shop -v ON_ERROR_STOP=1 -v name="$PRYVD_USER"']"""
PEOPLE = "select string_agg(name || number, ' ' order by name) from people"


def add_user(shop: Shop, name: str, number: int) -> None:
    shop.any.pryvd("user", "add", name)
    shop.query(f"insert into people values ('{name}', {number})")


def add_users(shop: Shop) -> None:
    shop.apply(hooks=f"hooks: {{ delete: {DELETE} }}, ")
    shop.settle()
    shop.query("create table people (name text primary key, number int)")
    for name in ("ana", "ben", "cleo", "dan", "eve"):
        add_user(shop, name, 1)


@contextlib.contextmanager
def serving_only(shop: Shop, *allowed: str) -> Iterator[None]:
    seen, done = set(), threading.Event()

    def watch() -> None:
        while not done.wait(0.3):
            with contextlib.suppress(psycopg2.Error, OSError):
                seen.add(shop.query(PEOPLE)[0][0])

    thread = threading.Thread(target=watch)
    thread.start()
    try:
        yield
    finally:
        done.set()
        thread.join()
    assert seen and seen <= set(allowed), seen


def erase_and_restore(shop: Shop) -> None:
    """Needs a backup with the users. Ana's name is reused before the restored second, and Cleo's after it."""
    report = shop.any.pryvd("user", "erase", "ana", "--yes")
    say(report)
    assert "the data in shop.db/0" in report and "of shop.db/0, and the archived WAL" in report
    add_user(shop, "ana", 2)
    at, _ = make_mistake(shop, "delete from people where name = 'dan'")
    for name in ("ben", "cleo"):
        shop.any.pryvd("user", "erase", name, "--yes")
    add_user(shop, "cleo", 2)

    restored = "ana2 dan1 eve1"
    shop.any.pryvd("component", "clone", "shop", "before", "--at", at)
    assert shop.any.pryvd("exec", "-T", "before/db", "psql", "-U", "shop", "-Atc", PEOPLE).strip() == restored
    shop.any.pryvd("component", "delete", "before", "--purge", "--yes")

    with serving_only(shop, "ana2 cleo2 eve1", restored):
        say(shop.any.pryvd("component", "restore", "shop", "--at", at, "--yes"))
    shop.history.writing.set()
    shop.settle()
    # The backup that follows a restore blocks a switchover.
    until("a switchover", lambda: attempt(*shop.any.command("component", "switchover", "shop/0")).returncode == 0)
    shop.settle()
    assert shop.query(PEOPLE) == [(restored,)]


def erase_while_stopped(shop: Shop) -> None:
    remaining = shop.query(PEOPLE)[0][0].removesuffix(" eve1")
    shop.any.pryvd("component", "stop", "shop", "--yes")
    assert "is deleted at the next start" in shop.any.pryvd("user", "erase", "eve", "--yes")
    with serving_only(shop, remaining):
        shop.any.pryvd("component", "start", "shop")
        shop.settle()


ALL = [add_users, erase_and_restore, erase_while_stopped]
