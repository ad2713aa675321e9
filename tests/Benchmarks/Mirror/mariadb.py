#!/usr/bin/env python3
"""Measures MariaDB on a plain folder, and on the mirrors of this build and of another one in turn. Requires root and sysbench."""

import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
from collections.abc import Iterator

from compare import history
from pair import MIRROR, enter, run, until
from returns import Machines

CLIENTS, ROW_BYTES, MIN_RATIO = 4, 1_650, 0.9
# The mirrored runs cover more than one period of the change log.
PLAIN_SECONDS, MIRRORED_SECONDS = 15, 45
UPDATE = """function thread_init() db = sysbench.sql.driver():connect() end
function event() db:query("update t set n = n + 1 where id = " .. sysbench.rand.uniform(1, %d)) end"""


class Database:
    def __init__(self, pair: Machines, rows: int) -> None:
        self.socket, self.script = pair.base / "mariadb", pair.base / "update.lua"
        self.options = ["--no-defaults", "--user=root", "--skip-networking", f"--socket={self.socket}", f"--datadir={pair.home}"]
        self.script.write_text(UPDATE % rows)
        run("mariadb-install-db", *self.options)
        with self.running():
            rows_of_test = f"insert into t select seq, 0, repeat(md5(seq), 44) from seq_1_to_{rows}"
            run("mariadb", "--no-defaults", f"--socket={self.socket}", "test", "-e", f"create table t (id int primary key, n int, body text); {rows_of_test}")

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        with subprocess.Popen(["mariadbd", *self.options], stderr=subprocess.DEVNULL) as server:
            try:
                until("MariaDB listens", self.socket.exists)
                yield
            finally:
                server.terminate()

    def measure(self, seconds: int) -> float:
        """Returns the transactions per second."""
        with self.running():
            client = f"sysbench {self.script} --mysql-socket={self.socket} --mysql-user=root --mysql-db=test"
            return float(re.findall(r"transactions:.*?\(([\d.]+)", run(*client.split(), f"--threads={CLIENTS}", f"--time={seconds}", "run"))[0])


def measure_mirrored(pair: Machines, database: Database, program: str) -> float:
    pair.receiver.kill()
    pair.receiver.command[0] = pair.sender.command[0] = program
    pair.receiver.start()
    pair.start_sender() if program == MIRROR else pair.sender.start()
    pair.sync(seconds=3_600)
    with history(pair):
        run("sync", "-f", pair.base)
        epoch, speed = pair.record["Epoch"], database.measure(MIRRORED_SECONDS)
        remark = "" if pair.record["Epoch"] == epoch else ", and the standby fell behind"
    print(f"{program}: {speed:.0f} transactions per second at a load of {os.getloadavg()[0]:.1f}{remark}", flush=True)
    pair.unmount()
    with pair.held():
        run("sync", "-f", pair.base)
    return speed


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("released", help="the program of release 0.8")
    parser.add_argument("--gigabytes", type=float, default=5)
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    speeds: list[tuple[float, float, float]] = []
    with Machines(enter(in_memory=False), size=None) as pair:
        pair.unmount()
        database = Database(pair, int(options.gigabytes * 1e9 / ROW_BYTES))
        for _ in range(options.rounds):
            print(f"plain: {(plain := database.measure(PLAIN_SECONDS)):.0f} transactions per second", flush=True)
            speeds.append((plain, measure_mirrored(pair, database, os.path.abspath(options.released)), measure_mirrored(pair, database, MIRROR)))
    of_released = statistics.median(own / released for _, released, own in speeds)
    print(f"{statistics.median(own / plain for plain, _, own in speeds):.2f} of the plain folder, {of_released:.2f} of the other build")
    return int(of_released < MIN_RATIO)


sys.exit(main())
