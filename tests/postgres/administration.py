"""What administrators and their tools do to the database with SQL."""

import shutil
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import datetime, timezone
from pathlib import Path
from typing import Any

import psycopg2
import psycopg2.extras
from backups import clone_to_second, newest
from lab import attempt, until
from shop import Shop

FOLLOWER_COUNT = "select count(*) from pg_stat_replication where usename = 'pryvd_replication' and state = 'streaming'"


def await_answer(shop: Shop, what: str, statement: str, expected: object) -> None:
    def has_answer() -> bool:
        try:
            return shop.query(statement) == [(expected,)]
        except (OSError, psycopg2.Error):
            return False

    until(what, has_answer, 120)


def drop_role(shop: Shop) -> None:
    repaired = "select count(*) from pg_roles where rolname = 'pryvd_replication' and rolsuper and rolcanlogin"
    for statement in ("drop role pryvd_replication", "alter role pryvd_replication nosuperuser"):
        shop.query(statement)
        await_answer(shop, "the role is repaired", repaired, 1)
        await_answer(shop, "the followers stream", FOLLOWER_COUNT, 2)
        shop.settle()


def expire_role(shop: Shop) -> None:
    """The password is repaired without a restart."""
    started = shop.query("select pg_postmaster_start_time()")
    shop.query("alter role pryvd_replication password 'other' valid until '2000-01-01'")
    shop.query("select pg_terminate_backend(pid) from pg_stat_replication")
    shop.history.await_commits()
    await_answer(shop, "the followers stream", FOLLOWER_COUNT, 2)
    assert shop.query("select pg_postmaster_start_time()") == started


def raise_limit(shop: Shop) -> None:
    """Followers pause their replay when the primary starts with more connections than they allow."""
    shop.query("alter system set max_connections = 150")
    attempt(*shop.any.command("exec", "-T", "shop/db", "--", "gosu", "postgres", "pg_ctl", "-W", "-m", "fast", "stop"))
    await_answer(shop, "the primary has restarted", "show max_connections", "150")
    [(position,)] = shop.query("select pg_current_wal_lsn()")
    await_answer(shop, "the followers replay", f"{FOLLOWER_COUNT} and replay_lsn >= '{position}'", 2)


def stall_replication_client(shop: Shop) -> None:
    """A client for change data capture stays connected, but confirms nothing."""

    def start_client() -> Any:
        shop.any.join_network()
        factory = psycopg2.extras.LogicalReplicationConnection
        connection = psycopg2.connect(host=shop.host_of(shop.any), user="shop", password="secret", connection_factory=factory)
        connection.cursor().create_replication_slot("changes", output_plugin="pgoutput")
        connection.cursor().start_replication("changes", options={"proto_version": "1", "publication_names": "changes"})
        return connection

    shop.apply(work_mem="5MB -c wal_level=logical -c wal_sender_timeout=0")
    shop.settle()
    shop.query("create publication changes for table orders")
    with ThreadPoolExecutor(1) as thread, closing(thread.submit(start_client).result()):
        shop.history.await_commits()
        started = time.monotonic()
        shop.any.pryvd("component", "switchover", "shop/db")
        shop.history.await_commits()
    assert shop.history.longest_gap(started) < 25, "the stop has used its whole grace period"


def switch_without_repository(shop: Shop) -> None:
    """The WAL that a primary could not upload must survive its time as a follower."""
    first, other = shop.primary, shop.holding("follower")[0]
    Path("repository").rename("away")
    for target in (other, first):
        shop.settle()
        shop.any.pryvd("component", "switchover", "shop/db", "--to", target.name)
    # A running restic may have created a folder for its lock.
    shutil.rmtree("repository", ignore_errors=True)
    Path("away").rename("repository")
    shop.settle()
    clone_to_second(shop)


def restore_dropped_database(shop: Shop) -> None:
    """No commit lies between the chosen second and the drop."""

    def next_transaction() -> list[Any]:
        return shop.query("select pg_snapshot_xmax(pg_current_snapshot())")

    shop.history.writing.clear()
    shop.query("create database reports")
    while True:
        seen, before = next_transaction(), int(time.time()) + 1
        until("that second has passed", lambda before=before: time.time() > before + 1)
        if next_transaction() == seen:
            break
    shop.query("drop database reports")
    dropped = time.time()
    until("the archive has the drop", lambda: newest(shop, "archive") > dropped)
    at = datetime.fromtimestamp(before, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    shop.any.pryvd("component", "restore", "shop/db", "--at", at, "--yes")
    assert shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-d", "reports", "-Atc", "select 1") == "1\n"
    shop.history.writing.set()


ALL = [drop_role, expire_role, raise_limit, stall_replication_client, switch_without_repository, restore_dropped_database]
