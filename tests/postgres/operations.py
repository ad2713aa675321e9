"""What an operator does with the database."""

import os
import re
import tarfile
import time
from pathlib import Path

from faults import dropping, has_no_follower
from lab import attempt, until
from shop import Shop

LINE = f"replicas: {os.environ.get('REPLICAS', '3')}"


def create(shop: Shop) -> None:
    """Starts a new project that has the line from the beginning."""
    shop.apply(line=LINE)


def create_plain(shop: Shop) -> None:
    assert "x-pryvd: { replicas: 3 }" in shop.apply()
    assert "to the service db" in attempt(*shop.any.command("component", "switchover", "shop/0")).stderr


def create_with_wrapper(shop: Shop) -> None:
    """The image's own entry point adds a setting, and writes the configuration file that the command names, as Immich's does."""
    script = Path("wrap.sh")
    configure = """echo "listen_addresses = '*'" > /etc/generated.conf"""
    script.write_text(f'#!/bin/sh\n{configure}\nexec docker-entrypoint.sh "$@" -c cluster_name=wrapped\n')
    script.chmod(0o755)
    with tarfile.open("image.tar", "a") as image:
        image.add(script, "usr/local/bin/wrap.sh")
    shop.any.import_image("localhost/wrapped:1", "image.tar", "ENV PG_MAJOR=15", f"ENV PGDATA={shop.values['volume']}", 'ENTRYPOINT ["wrap.sh"]')
    shop.apply(image="localhost/wrapped:1", work_mem="5MB -c config_file=/etc/generated.conf", line=LINE)
    assert shop.query("show cluster_name") == [("wrapped",)]


def only_database(shop: Shop) -> None:
    shop.others = ""
    shop.apply()


def add_line(shop: Shop) -> None:
    assert "no commit is lost" in shop.apply(line=LINE)
    assert "0 changed" in shop.apply()
    assert shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-Atc", "select pg_is_in_recovery()") == "f\n"


def remove_line(shop: Shop) -> None:
    shop.apply(line="")
    shop.settle()
    assert shop.query("select count(*) from pg_replication_slots") == [(0,)]


def switchover(shop: Shop) -> None:
    before = shop.primary
    shop.any.pryvd("component", "switchover", "shop/0")
    assert shop.primary != before
    assert not re.search(r"password=\w", shop.any.pryvd("logs", "shop.db"))


def change_setting(shop: Shop) -> None:
    before, retired = shop.primary, shop.retired_copies()
    shop.apply(work_mem="7MB")
    assert shop.retired_copies() <= retired, "a replica has copied the database again"
    assert shop.primary != before and shop.query("show work_mem") == [("7MB",)]


def restart(shop: Shop) -> None:
    before = shop.primary
    shop.any.pryvd("component", "restart", "shop/db", "--yes")
    assert shop.primary != before


def drain(shop: Shop) -> None:
    before = shop.primary
    shop.any.pryvd("node", "drain", before.name, "--detach")
    until("the primary leaves the node", lambda: shop.primary != before)
    shop.any.pryvd("node", "restore", before.name)


def refuse_without_follower(shop: Shop) -> None:
    shop.apply(line=f"{LINE}, without_follower: refuse")
    shop.settle()
    with dropping(shop.primary, "input", "udp dport 7411"):
        cut = time.monotonic()
        until("the alert", lambda: has_no_follower(shop), 120)
        time.sleep(5)  # Without the key, commits would succeed in this time.
        assert shop.history.acknowledged[-1][2] < cut + 2, "a commit was acknowledged without a follower"
    shop.settle()
    shop.apply(line=LINE)


def undo_deletion(shop: Shop) -> None:
    shop.any.pryvd("component", "delete", "shop", "--yes")
    shop.apply()


DEFAULT = [create_plain, add_line, switchover, change_setting, restart, drain, undo_deletion, remove_line]
ALL = [*DEFAULT, create, create_with_wrapper, only_database, refuse_without_follower]
