"""Writes numbered orders from every machine, and checks that each acknowledged one still exists."""

import os
import threading
import time
import uuid
from collections.abc import Callable
from contextlib import closing
from typing import Any

import psycopg2
from lab import Machine, until

WRITE_INTERVAL = float(os.environ.get("WRITE_INTERVAL", "0.03"))
# The counter is a row, not a sequence, so a lost commit makes the database issue a number twice.
SCHEMA = "create table counter as select 0 as last; create table orders (number int primary key, token text);"
ORDER = """with next as (update counter set last = last + 1 returning last)
    insert into orders select last, %s from next returning number"""


def connect(host: str) -> Any:
    timeouts = "connect_timeout=2 tcp_user_timeout=4000 keepalives_idle=1 keepalives_interval=1"
    connection = psycopg2.connect(f"host={host} user=shop password=secret target_session_attrs=read-write {timeouts}")
    connection.autocommit = True
    return connection


class History:
    def __init__(self, machines: list[Machine], host_of: Callable[[Machine], str]) -> None:
        self.acknowledged: list[tuple[int, str, float]] = []
        self.sent: dict[str, float] = {}
        self.host_of = host_of
        self.writing = threading.Event()
        self.writing.set()
        for machine in machines:
            threading.Thread(target=self.write, args=[machine], daemon=True).start()

    def write(self, machine: Machine) -> None:
        while True:
            try:
                machine.join_network()
                with closing(connect(self.host_of(machine))) as connection, connection.cursor() as cursor:
                    while self.writing.wait():
                        token = uuid.uuid4().hex
                        self.sent[token] = time.monotonic()
                        cursor.execute(ORDER, [token])
                        self.acknowledged.append((cursor.fetchone()[0], token, time.monotonic()))
                        time.sleep(WRITE_INTERVAL)
            except (OSError, psycopg2.Error):
                time.sleep(0.2)

    def await_commits(self, seconds: float = 90) -> None:
        count = len(self.acknowledged)
        until("commits succeed", lambda: len(self.acknowledged) > count + 20, seconds)

    def longest_gap(self, since: float) -> float:
        times = [since, *sorted(at for _, _, at in self.acknowledged if at > since)]
        return max(later - earlier for earlier, later in zip(times, times[1:], strict=False))

    def check(self, query: Callable[[str], list[Any]]) -> int:
        expected = list(self.acknowledged)
        stored = dict(query("select number, token from orders"))
        lost = [number for number, token, _ in expected if stored.get(number) != token]
        assert not lost, f"{len(lost)} acknowledged commits are lost, from number {lost[0]} on"
        assert sorted(stored) == list(range(1, len(stored) + 1)), "the numbers have a gap"
        return len(expected)
