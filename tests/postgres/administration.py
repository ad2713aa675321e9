"""What administrators and their tools do to the database with SQL."""

import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from datetime import datetime, timezone
from typing import Any

import psycopg2
import psycopg2.extras
from archive import repository_away
from backups import clone_to_second, newest
from half_dead import stopped
from lab import attempt, run, say, until
from shop import Shop

FOLLOWER_COUNT = "select count(*) from pg_stat_replication where application_name ~ '^pryvd_' and state = 'streaming'"


def await_answer(shop: Shop, what: str, statement: str, expected: object) -> None:
    def has_answer() -> bool:
        try:
            return shop.query(statement) == [(expected,)]
        except (OSError, psycopg2.Error):
            return False

    until(what, has_answer, 120)


def await_repair(shop: Shop) -> None:
    repaired = "select count(*) from pg_roles where rolname = 'pryvd_replication' and rolsuper and rolcanlogin"
    await_answer(shop, "the role is repaired", repaired, 1)
    await_answer(shop, "the followers stream", FOLLOWER_COUNT, 2)


def drop_role(shop: Shop) -> None:
    """The role is repaired without a restart."""
    started = shop.query("select pg_postmaster_start_time()")
    for change in ("drop role {}", "alter role {} nosuperuser", "alter role {} nologin", "alter role {} rename to renamed"):
        shop.query(change.format("pryvd_replication"))
        await_repair(shop)
        shop.settle()
    assert shop.query("select pg_postmaster_start_time()") == started


def override_settings(shop: Shop) -> None:
    """SQL turns off what pryvd needs, and drops the database that it connects to. A switchover works all the same."""
    shop.query("create role guest; alter role pryvd_replication set role = guest")
    for setting in ("synchronous_standby_names = ''", "archive_command = 'true'", "recovery_min_apply_delay = '1h'"):
        shop.query(f"alter system set {setting}")
    shop.query("select pg_reload_conf()")
    shop.query("drop database postgres with (force)")
    shop.history.await_commits()
    repaired = "current_setting('synchronous_standby_names') ~ '^ANY 1' and current_setting('archive_command') ~ ' spool '"
    await_answer(shop, "the settings are repaired", f"select {repaired}", True)
    shop.any.pryvd("component", "switchover", "shop/db")
    shop.settle()
    [(position,)] = shop.query("select pg_current_wal_lsn()")
    await_answer(shop, "the followers replay", f"{FOLLOWER_COUNT} and replay_lsn >= '{position}'", 2)
    shop.query("create database postgres")


def block_replay(shop: Shop) -> None:
    """A follower receives WAL and replays none. It is reported, is no longer healthy, and is restarted."""
    follower = shop.holding("follower")[0]

    def lag() -> float:
        metrics = run("curl", "-s", "--unix-socket", follower.socket, "http://localhost/metrics")
        return max(map(float, re.findall(r"^pryvd_replica_replay_lag_seconds\S* (\S+)", metrics, re.MULTILINE)), default=-1)

    until("the metric", lambda: 0 <= lag() < 15)
    shop.history.writing.clear()
    await_answer(shop, "the followers replay", f"{FOLLOWER_COUNT} and replay_lsn = pg_current_wal_lsn()", 2)
    [startup] = follower.find("^postgres: .*startup")
    run("kill", "-STOP", startup)
    # Without the script's watch, the lag looks like that of a slow replay.
    with stopped(follower.find("pryvd-postgres.sh watch")):
        shop.history.writing.set()
        until("the alert", lambda: shop.has_alert("replica_lagging"), 120)
        assert lag() > 30
    until("the follower is no longer healthy", lambda: not shop.is_settled())
    shop.settle()
    until("the end of the alert", lambda: not shop.has_alert("replica_lagging"))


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
    with repository_away():
        for target in (other, first):
            shop.settle()
            shop.any.pryvd("component", "switchover", "shop/db", "--to", target.name)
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


def subscribe(shop: Shop) -> None:
    """With its default, a subscription would confirm rows to the publisher that no follower has."""
    shop.query("""create subscription "In coming" connection 'host=publisher' publication everything with (connect = false, slot_name = none)""")
    await_answer(shop, "the subscription waits for a follower", "select subsynccommit from pg_subscription", "on")
    shop.query('drop subscription "In coming"')
    # The guard kills the process group of the container's first process. Workers that outlive the postmaster confirm their rows.
    postmasters = shop.primary.find(r"^\S*postgres .*--config_file=")
    assert postmasters and all(os.getpgid(pid) == pid for pid in postmasters), "the postmaster would be killed before its workers"


def report_unreplicated(shop: Shop) -> None:
    """Whatever a failover would lose is reported for as long as it exists."""
    shop.query("create database reports")
    shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-d", "reports", "-c", "create unlogged table sessions ()")
    shop.query("create role hasty; alter role hasty set synchronous_commit = off")
    shop.query("select pg_create_physical_replication_slot('reader')")
    names = ("reports.public.sessions", "hasty", "reader")
    until("the alert", lambda: any(all(name in alert["text"] for name in names) for alert in shop.alerts("not_replicated")), 120, 2)
    for statement in ("drop database reports with (force)", "drop role hasty", "select pg_drop_replication_slot('reader')"):
        shop.query(statement)
    until("the end of the alert", lambda: not shop.has_alert("not_replicated"), 120, 2)


def checkpoint_without_follower(shop: Shop) -> None:
    """A checkpoint gives up the slot of a follower that has lost power, and must not wait for its WAL sender."""
    shop.query("alter system set max_slot_wal_keep_size = '32MB'")
    shop.query("select pg_reload_conf()")
    follower = shop.holding("follower")[0]
    follower.cut_power()
    shop.query("select pg_logical_emit_message(true, 'test', repeat('x', 1 << 20)) from generate_series(1, 80)")
    started = time.monotonic()
    shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-c", "checkpoint")
    say(f"  the checkpoint took {time.monotonic() - started:.0f} s")
    assert time.monotonic() - started < 60
    shop.query("alter system reset max_slot_wal_keep_size")
    shop.query("select pg_reload_conf()")
    follower.power_on()


ALL = [subscribe, report_unreplicated, checkpoint_without_follower, drop_role, override_settings, block_replay, expire_role,
       raise_limit, stall_replication_client, switch_without_repository, restore_dropped_database]
