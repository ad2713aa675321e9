"""The workload 'continuous': MariaDB and many files on the host's disk, first unprotected and then with 'standby: continuous'."""

import concurrent.futures
import contextlib
import json
import os
import random
import re
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator

from standby import HOST_DISK, LINK_PORT, Link, Node, enter, options, read, report, run, take_sample, until

CLIENTS = 4
ROW_BYTES = 1_650
FULL_SPEED_SECONDS = 15
IDLE_SECONDS = 20
SERVER = "--no-defaults --user=root --skip-networking --socket=/mnt/run/mariadb"
CLIENT = ["mariadb", "--no-defaults", "--socket=/mnt/run/mariadb", "--unbuffered", "-BN"]


def answers() -> bool:
    return subprocess.run([*CLIENT, "-e", "select 1"], capture_output=True, check=False).returncode == 0


def fill(home: str, rows: int, files: int) -> None:
    run(f"mariadb-install-db {SERVER} --datadir={home}/db")
    for number in range(files):
        if number % 1000 == 0:
            os.makedirs(folder := f"{home}/files/{number // 1000}")
        with open(f"{folder}/{number}", "wb", buffering=0) as file:
            file.write(os.urandom(1000))
    run(f"mkdir {home}/files/new && touch {home}/filled")
    until("MariaDB answers", answers)
    load = "set unique_checks = 0, foreign_key_checks = 0; use test; create table t (id int primary key, n int, body text);"
    run([*CLIENT, "-e", f"{load} insert into t select seq, 0, repeat(md5(seq), 44) from seq_1_to_{rows}"])
    run(["sync", "-f", home])


@contextlib.contextmanager
def load(home: str, rows: int, rate: float | None) -> Iterator[list[float]]:
    """Updates random rows and adds a file each second. Yields a growing list with the duration of each transaction."""
    durations: list[float] = []
    stop = threading.Event()

    def update() -> None:
        with subprocess.Popen(CLIENT, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as client:
            due = time.monotonic()
            while not stop.wait(max(0, due - time.monotonic())):
                began = time.monotonic()
                print(f"update test.t set n = n + 1 where id = {random.randint(1, rows)}; select 1;", file=client.stdin, flush=True)
                assert client.stdout.readline() == "1\n", "a transaction has failed"
                durations.append(time.monotonic() - began)
                due += CLIENTS / rate if rate else 0

    def upload() -> None:
        while not stop.wait(1):
            with open(f"{home}/files/new/{time.time_ns()}", "wb") as file:
                file.write(os.urandom(50_000))

    with concurrent.futures.ThreadPoolExecutor(CLIENTS + 1) as pool:
        tasks = [pool.submit(work) for work in [upload, *[update] * CLIENTS]]
        try:
            yield durations
        finally:
            stop.set()
        for task in tasks:
            task.result()


def full_speed(home: str, rows: int) -> float:
    with load(home, rows, rate=None) as durations:
        time.sleep(FULL_SPEED_SECONDS)
    return len(durations) / FULL_SPEED_SECONDS


def describe(values: list[float]) -> str:
    return f"median {statistics.median(values):.3f} s, 99th percentile {statistics.quantiles(values, n=100, method='inclusive')[98]:.3f} s, longest {max(values):.3f} s"


def main() -> None:
    enter(options.case[2])
    gigabytes, files = options.gigabytes or 5, options.files or 100_000
    rows = int(gigabytes * 1e9 / ROW_BYTES)
    print(f"MariaDB, {gigabytes:g} GB, {options.rate} transactions/s, {files:,} files, {options.minutes:g} minutes")
    link = Link(["127.0.0.1", "127.0.0.2"])
    source, standby = Node(1, HOST_DISK, 0), Node(2, HOST_DISK, 0)
    home = f"{source.data}/homes/data/0"
    source.cli("init", "--cluster", "bench")
    script = f'until [ -e filled ]; do sleep 0.2; done; exec mariadbd {SERVER} --datadir="$PWD/db"'
    component = {"component": "data", "command": ["sh", "-c", script], "stop": {"grace": "120s"}, "update": {"deadline": "1h"}}
    source.cli("component", "apply", "-", "--yes", input=json.dumps(component))
    fill(home, rows, files)
    with load(home, rows, options.rate) as durations:
        time.sleep(FULL_SPEED_SECONDS)
    unprotected = full_speed(home, rows)
    report(f"unprotected: transactions take {describe(durations)}; {unprotected:.0f} per second at full speed")

    token = json.loads(source.cli("token", "create", "-o", "json"))["token"]
    standby.cli("join", f"{source.host}:{LINK_PORT}", "--token-file", "-", input=token)
    source.cli("component", "apply", "-", "--yes", "--detach", input=json.dumps(component | {"standby": "continuous"}))
    until("MariaDB stops", lambda: not answers(), 3600)
    stopped = time.monotonic()
    until("MariaDB answers", answers, 3600)
    assert os.path.exists(f"{source.data}/homes/.storage/data/image"), "the data is not on snapshot storage"
    report(f"adding the line: down for {time.monotonic() - stopped:.1f} s")

    def lag() -> float:
        return time.time() - json.loads(read(f"{standby.data}/homes/data/0.standby/whole") or '{"MomentMs": 0}')["MomentMs"] / 1000

    def pauses() -> list[float]:
        return [int(ms) / 1000 for ms in re.findall(r"were paused for (\d+) ms", read(f"{source.data}/guard/guard.log"))]

    with load(home, rows, options.rate) as durations:
        until("the standby has caught up", lambda: lag() < 5, 3600)
        durations.clear()
        first, earlier_pauses, lags = take_sample(link), len(pauses()), []
        while time.time() < first.time + 60 * options.minutes:
            lags.append(lag())
            time.sleep(0.05)
        last = take_sample(link)
    seconds, paused = last.time - first.time, pauses()[earlier_pauses:]
    report(f"lag: {describe(lags)}")
    report(f"pause: {describe(paused)}, {len(paused) / seconds:.2f} per second")
    report(f"transactions take {describe(durations)}; {len(durations) / seconds:.0f} per second")
    report(f"both nodes: {100 * (last.cpu - first.cpu) / seconds:.0f} % of a core, {(last.sent - first.sent) / seconds / 1e6:.1f} MB/s sent")
    protected = full_speed(home, rows)
    report(f"{protected:.0f} transactions per second at full speed, {protected / unprotected:.2f} times the unprotected rate")

    source.cli("component", "apply", "-", "--yes", input=json.dumps(component | {"standby": "continuous", "command": ["sleep", "infinity"]}))
    until("the standby has caught up", lambda: lag() < 5)
    first, earlier_pauses = take_sample(link), len(pauses())
    time.sleep(IDLE_SECONDS)
    last = take_sample(link)
    report(f"without writes: both nodes use {100 * (last.cpu - first.cpu) / IDLE_SECONDS:.1f} % of a core, {len(pauses()) - earlier_pauses} pauses")


main()
