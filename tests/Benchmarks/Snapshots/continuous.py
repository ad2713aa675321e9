"""The workload 'continuous': MariaDB and many files on the host's disk, with 'standby: continuous' and as an unprotected copy."""

import concurrent.futures
import contextlib
import glob
import json
import os
import random
import re
import signal
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator

from standby import HOST_DISK, LINK_PORT, Link, Node, enter, options, read, report, run, until

CLIENTS = 4
ROW_BYTES = 1_650
# The speed of a host changes within minutes, so both servers take turns.
PAIRS, PLAIN_SECONDS, MIRRORED_SECONDS = 3, 15, 30
IDLE_CPU_SECONDS = 0.03
UPDATE = """function thread_init() db = sysbench.sql.driver():connect() end
function event() db:query("update t set n = n + 1 where id = " .. sysbench.rand.uniform(1, %d)) end"""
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
    load = "use test; create table t (id int primary key, n int, body text);"
    run([*CLIENT, "-e", f"{load} insert into t select seq, 0, repeat(md5(seq), 44) from seq_1_to_{rows}"])
    run(["sync", "-f", home])


@contextlib.contextmanager
def load(home: str, rows: int, rate: float) -> Iterator[list[float]]:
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
                due += CLIENTS / rate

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


def full_speed(rows: int, server: str, seconds: int) -> float:
    with open("update.lua", "w") as script:
        script.write(UPDATE % rows)
    client = f"sysbench ./update.lua --mysql-socket=/mnt/run/{server} --mysql-user=root --mysql-db=test"
    return float(re.findall(r"transactions:.*?\(([\d.]+)", run(f"{client} --threads={CLIENTS} --time={seconds} run"))[0])


def processes_with(text: str) -> list[str]:
    """/proc shows only the processes of this benchmark."""
    return [folder for folder in glob.glob("/proc/[0-9]*") if text in read(f"{folder}/cmdline")]


def mirror_cpu_seconds() -> float:
    fields = [read(f"{folder}/stat").rpartition(")")[2].split() for folder in processes_with("mirror-process")]
    return sum(int(ticks) for stat in fields for ticks in stat[11:13]) / os.sysconf("SC_CLK_TCK")


def is_mirror_idle() -> bool:
    before = mirror_cpu_seconds()
    time.sleep(2)
    return mirror_cpu_seconds() - before <= IDLE_CPU_SECONDS


def start_plain_copy(source: Node, home: str) -> None:
    source.cli("component", "stop", "data", "--yes")
    run(f"cp -a --reflink=never {home}/db plain && sync -f plain")
    subprocess.Popen(f"mariadbd {SERVER} --socket=/mnt/run/plain --datadir=/mnt/plain".split(), stderr=subprocess.DEVNULL)
    source.cli("component", "start", "data")
    until("both servers answer", lambda: answers() and os.path.exists("run/plain"))


def describe(values: list[float]) -> str:
    return f"median {statistics.median(values):.3f} s, 99th percentile {statistics.quantiles(values, n=100, method='inclusive')[98]:.3f} s, longest {max(values):.3f} s"


def main() -> None:
    enter(options.case[2])
    gigabytes, files = options.gigabytes or 5, options.files or 100_000
    rows = int(gigabytes * 1e9 / ROW_BYTES)
    print(f"MariaDB, {gigabytes:g} GB, {options.rate} transactions/s, {files:,} files, {options.minutes:g} minutes")
    Link([f"127.0.0.{number}" for number in (1, 2, 3)])
    source, *others = [Node(number, HOST_DISK, 0) for number in (1, 2, 3)]
    home = f"{source.data}/homes/data/0"
    source.cli("init", "--cluster", "bench")
    script = f'until [ -e filled ]; do sleep 0.2; done; exec mariadbd {SERVER} --datadir="$PWD/db"'
    component = {"component": "data", "command": ["sh", "-c", script], "stop": {"grace": "120s"}}
    source.cli("component", "apply", "-", "--yes", input=json.dumps(component))
    fill(home, rows, files)
    for node in others:
        token = json.loads(source.cli("token", "create", "-o", "json"))["token"]
        node.cli("join", f"{source.host}:{LINK_PORT}", "--token-file", "-", input=token)
    start_plain_copy(source, home)

    def instance() -> dict:
        return json.loads(others[0].cli("component", "show", "data", "-o", "json"))["component"]["instances"][0]

    def wait_until_in_sync() -> None:
        until("the standby is in sync", lambda: time.sleep(2) or (instance()["standby"] or {}).get("in_sync"), 3600)
        report("the standby is in sync")

    def times_behind() -> int:
        return sum(read(log).count("continues without its standby") for log in glob.glob("n?.log"))

    def compare(when: str) -> None:
        ratios = []
        for _ in range(PAIRS):
            wait_until_in_sync()
            until("the standby's backlog no longer slows down the plain server", is_mirror_idle, 600)
            plain, before = full_speed(rows, "plain", PLAIN_SECONDS), times_behind()
            speed = full_speed(rows, "mariadb", MIRRORED_SECONDS)
            ratios += [speed / plain] if times_behind() == before else []
            verdict = "" if times_behind() == before else "; INVALID, because the standby fell behind"
            report(f"  {speed:.0f} of {plain:.0f} transactions per second, {speed / plain:.2f} ×, load average {os.getloadavg()[0]:.1f}{verdict}")
        report(f"{when}: {statistics.median(ratios or [0]):.2f} ×, the median of {len(ratios)} valid pairs")

    source.cli("component", "apply", "-", "--yes", "--detach", input=json.dumps(component | {"standby": "continuous"}))
    until("MariaDB stops", lambda: not answers())
    stopped = time.monotonic()
    until("MariaDB answers", answers)
    report(f"adding the line: down for {time.monotonic() - stopped:.1f} s")
    with load(home, rows, options.rate) as durations:
        wait_until_in_sync()
        durations.clear()
        before, seconds = mirror_cpu_seconds(), 60 * options.minutes
        time.sleep(seconds)
    report(f"transactions take {describe(durations)}; {len(durations) / seconds:.0f} per second")
    report(f"sender and receiver: {(mirror_cpu_seconds() - before) / seconds:.0%} of a core; the standby fell behind {times_behind()} times")
    compare("mirrored")

    wait_until_in_sync()
    total = [*CLIENT, "-e", "select sum(n) from test.t where id <= 100000"]
    committed, stopped = run(total), time.monotonic()
    for folder in processes_with(source.data):
        with contextlib.suppress(ProcessLookupError):
            os.kill(int(os.path.basename(folder)), signal.SIGKILL)
    until("MariaDB answers on the standby's node", answers, 600)
    report(f"failover: down for {time.monotonic() - stopped:.1f} s")
    assert run(total) == committed, "commits are lost"
    compare("after the failover")


main()
