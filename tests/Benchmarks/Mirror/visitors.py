#!/usr/bin/env python3
"""Measures what visitors notice of the gate while a project writes, beside the same project without a standby. Requires root.

Three daemons run with a container engine. Exits with 1 if a required result is missed.
"""

import argparse
import asyncio
import contextlib
import fcntl
import os
import resource
import select
import shutil
import socket
import statistics
import struct
import subprocess
import sys
import time
import urllib.request
from collections import deque
from collections.abc import Callable
from dataclasses import dataclass
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "postgres"))
import lab
from clusters import Cluster, Image, Project
from lab import Machine, attempt, run, until

IMAGE = Image("localhost/ledger:1", Path("image.tar"))
PORT, SECONDS = 8000, 4
CROWD_PORT, CONNECTIONS, REQUEST_TIMEOUT_SECONDS = 8001, 3000, 10
SERVICES = {"app": {"image": IMAGE, "command": ["/usr/bin/python3", "-S", "/visited.py"], "ports": [f"{PORT}:{PORT}", f"{PORT}:{PORT}/udp", f"{CROWD_PORT}:{CROWD_PORT}"],
                    "ulimits": {"nofile": 2 * CONNECTIONS, "nproc": 1000},
                    "volumes": ["data:/data", "./visited.py:/visited.py:ro"]}}
SWITCH, VISITOR, VISITOR_ROUND_TRIP_MS = "10.77.0.254", "10.78.0.2", 30
DATAGRAMS_PER_SECOND, DATAGRAM_BYTES = 6000, 1200
COUNT_BYTES = f"""import socket
listener = socket.create_server(("", {PORT}))
while True:
    with listener.accept()[0] as stream:
        stream.sendall(str(sum(map(len, iter(lambda: stream.recv(1 << 20), b"")))).encode())"""


def open_tunnel(name: str) -> int:
    """The tunnel passes large segments on whole."""
    set_interface, set_offload, tunnel_with_header, segments = 0x400454CA, 0x400454D0, 0x5001, 7
    tunnel = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tunnel, set_interface, struct.pack("16sH22x", name.encode(), tunnel_with_header))
    fcntl.ioctl(tunnel, set_offload, segments)
    return tunnel


def delay_packets(source: int, target: int) -> None:
    pending: deque[tuple[float, bytes]] = deque()
    while True:
        if select.select([source], [], [], max(0.0, pending[0][0] - time.monotonic()) if pending else None)[0]:
            pending.append((time.monotonic() + VISITOR_ROUND_TRIP_MS / 2000, os.read(source, 1 << 17)))
        while pending and pending[0][0] <= time.monotonic():
            os.write(target, pending.popleft()[1])


def start_visitor(machines: list[Machine]) -> list[str]:
    """Returns the words that run a program in the distant visitor's network, where a server counts the bytes that it gets."""
    server = subprocess.Popen(["unshare", "--net", sys.executable, "-c", COUNT_BYTES])
    until("the visitor has a network", lambda: os.readlink(f"/proc/{server.pid}/ns/net") != os.readlink("/proc/self/ns/net"))
    inside, ends = ["nsenter", "-t", str(server.pid), "-n"], (open_tunnel("near"), open_tunnel("far"))
    Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    run("ip", "-batch", "-", text=f"link set far netns {server.pid}\nlink set near up txqueuelen 20000\nroute add {VISITOR} dev near\n")
    run(*inside, "ip", "-batch", "-", text=f"address add {VISITOR} dev far\nlink set far up txqueuelen 20000\nroute add 10.77.0.0/24 dev far\n")
    for machine in machines:
        machine.shell(f"ip route add {VISITOR} via {SWITCH}")
    for source, target in (ends, ends[::-1]):
        if os.fork() == 0:
            try:
                delay_packets(source, target)
            finally:
                os._exit(1)
    return inside


def call(project: Project, path: str) -> str:
    with urllib.request.urlopen(project.url(PORT, path), timeout=60) as response:
        return str(response.read().decode())


def download(project: Project, visitor: list[str]) -> float:
    return float(attempt(*visitor, "curl", "-so/dev/null", f"-m{SECONDS}", "-w%{speed_download}", project.url(PORT, "/film")).stdout) / 1e6


def upload(project: Project, _: list[str]) -> float:
    return float(call(project, f"/upload/{VISITOR}/{SECONDS}")) / 1e6


def datagrams(project: Project, _: list[str]) -> float:
    force_receive_buffer = 33
    with socket.socket(type=socket.SOCK_DGRAM) as port:
        port.setsockopt(socket.SOL_SOCKET, force_receive_buffer, 64 << 20)
        port.connect((project.home.address, PORT))
        started = time.monotonic()
        for number in range(total := DATAGRAMS_PER_SECOND * SECONDS):
            if (early := started + number / DATAGRAMS_PER_SECOND - time.monotonic()) > 0.001:
                time.sleep(early)
            port.send(bytes(DATAGRAM_BYTES))
        port.settimeout(1)
        returned = 0
        with contextlib.suppress(TimeoutError):
            while port.recv(DATAGRAM_BYTES):
                returned += 1
        return 100 - 100 * returned / total


def page(project: Project, _: list[str]) -> float:
    call(project, f"/import/{SECONDS + 1}")
    seconds, deadline = [], time.monotonic() + SECONDS
    while (started := time.monotonic()) < deadline:
        call(project, "/")
        seconds.append(time.monotonic() - started)
        time.sleep(0.02)
    return 1000 * statistics.median(seconds)


def crowd(project: Project, _: list[str]) -> float:
    """Returns the requests per second, or 0 if one has timed out."""

    async def visit(everyone: asyncio.Barrier) -> int:
        reader, writer = await asyncio.wait_for(asyncio.open_connection(project.home.address, CROWD_PORT), REQUEST_TIMEOUT_SECONDS)
        await everyone.wait()
        answers, deadline = 0, time.monotonic() + SECONDS
        with contextlib.closing(writer):
            while time.monotonic() < deadline:
                writer.write(b"GET /\n")
                answers += len(await asyncio.wait_for(reader.readline(), REQUEST_TIMEOUT_SECONDS)) > 0
        return answers

    async def visit_together() -> list[int]:
        everyone = asyncio.Barrier(CONNECTIONS)
        return await asyncio.gather(*(visit(everyone) for _ in range(CONNECTIONS)))

    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    try:
        return sum(asyncio.run(visit_together())) / SECONDS
    except TimeoutError:
        return 0


@dataclass(frozen=True)
class Row:
    name: str
    unit: str
    measure: Callable[[Project, list[str]], float]
    # Gets the results without a standby and with one, and the round trip in milliseconds.
    is_enough: Callable[[float, float, int], bool]


ROWS = [
    Row(f"a download by a visitor who is {VISITOR_ROUND_TRIP_MS} ms away", "MB/s", download, lambda plain, gated, _: gated >= plain / 2),
    Row("an upload to that visitor", "MB/s", upload, lambda plain, gated, _: gated >= plain / 2),
    Row(f"{DATAGRAMS_PER_SECOND:,} UDP packets a second", "% lost", datagrams, lambda plain, gated, _: gated < plain + 2),
    Row(f"{CONNECTIONS:,} connections with an access log", "requests/s", crowd, lambda _, gated, trip: gated > 0),
    Row("a small page beside an import", "ms", page, lambda _, gated, trip: gated <= 5 * trip),
]


def measure(cluster: Cluster, visitor: list[str], standby: str, round_trip_ms: int) -> list[float]:
    with cluster.distance(round_trip_ms), cluster.deploy(SERVICES, standby, is_gated=standby != "none") as project:
        until("the service answers", lambda: attempt("curl", "-fsm5", project.url(PORT)).returncode == 0)
        return [row.measure(project, visitor) for row in ROWS]


def main() -> int:
    parser = argparse.ArgumentParser('make bench ARGS="visitors ..."', description=__doc__)
    parser.add_argument("--round-trips", nargs="+", type=int, default=[5, 25], help="to the standby, in milliseconds")
    options = parser.parse_args()
    lab.enter(folder := Path(f"/tmp/pryvd-visitors-{time.time_ns() // 1000}"))
    run(HERE.parents[1] / "mirror/ledger/image.sh", IMAGE.archive)
    shutil.copy(HERE / "visited.py", ".")
    machines, missed = [Machine(number, disk_gb=8) for number in (1, 2, 3)], 0
    try:
        cluster, visitor = Cluster(machines, lab.PRYVD), start_visitor(machines)
        without = measure(cluster, visitor, "none", 0)
        for trip in options.round_trips:
            for row, plain, gated in zip(ROWS, without, measure(cluster, visitor, "continuous", trip)):
                missed += not (is_enough := row.is_enough(plain, gated, trip))
                print(f"{row.name}, {trip} ms: no standby {plain:.1f}, behind the gate {gated:.1f} {row.unit}: {'required' if is_enough else 'MISSED'}", flush=True)
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
