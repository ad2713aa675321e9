#!/usr/bin/python3
"""Compares pryvd with Debian's Patroni in synchronous mode on the same machines: make bench ARGS=patroni."""

import argparse
import collections
import contextlib
import glob
import json
import os
import re
import statistics
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

from backups import set_up_backups
from history import SCHEMA, History, connect
from lab import TIMEOUT, Machine, attempt, enter, run, say, until
from shop import Shop

PROGRAMS = sorted(glob.glob("/usr/lib/postgresql/*/bin"))[-1]
TIMERS = {"patroni": {"ttl": 30, "loop_wait": 10, "retry_timeout": 10}, "patroni-fast": {"ttl": 20, "loop_wait": 1, "retry_timeout": 3}}


class Tunnel:
    """A WireGuard network like the one over which pryvd's replicas stream."""

    def __init__(self, machines: list[Machine]) -> None:
        self.keys = {machine: run("wg", "genkey") for machine in machines}

    def connect(self, machine: Machine) -> str:
        """Returns the machine's address in the tunnel."""
        machine.shell("ip link add wg0 type wireguard || wireguard-go wg0 >/dev/null 2>&1")
        settings = f"[Interface]\nListenPort=7411\nPrivateKey={self.keys[machine]}"
        for other, key in self.keys.items():
            if other != machine:
                public = run("wg", "pubkey", text=key)
                settings += f"[Peer]\nPublicKey={public}Endpoint={other.address}:7411\nAllowedIPs={self.address_of(other)}\n"
        run(*machine.inside, "wg", "setconf", "wg0", "/dev/stdin", text=settings)
        machine.shell(f"ip address add {self.address_of(machine)}/24 dev wg0; ip link set wg0 up")
        return self.address_of(machine)

    @staticmethod
    def address_of(machine: Machine) -> str:
        return machine.address.replace("10.77.", "10.78.")


class Patroni:
    """Clients list all three hosts and find the primary themselves, which is faster than HAProxy's checks."""

    def __init__(self, machines: list[Machine], timers: dict[str, int], tunnel: Tunnel | None) -> None:
        self.machines, self.timers, self.tunnel = machines, timers, tunnel
        self.hosts = ",".join(machine.address for machine in machines)
        for machine in machines:
            self.start(machine)
        until("Patroni has a synchronous follower", self.is_settled, TIMEOUT)
        run("psql", f"host={self.primary.address} user=shop password=secret dbname=postgres", "-c", "create database shop")
        connect(self.primary.address).cursor().execute(SCHEMA)
        self.history = History(machines, self.host_of)

    def host_of(self, _: Machine) -> str:
        return self.hosts

    def start(self, machine: Machine) -> None:
        peers = ",".join(f"{other.name}=http://{other.address}:2380" for other in self.machines)
        peer, client = f"http://{machine.address}:2380", "http://127.0.0.1:2379"
        etcd = f"etcd --name {machine.name} --data-dir {machine.data}/etcd --initial-cluster {peers} --listen-peer-urls {peer}"
        machine.spawn("etcd", *etcd.split(), "--initial-advertise-peer-urls", peer, "--advertise-client-urls", client)
        address = self.tunnel.connect(machine) if self.tunnel else machine.address
        saved = f"{machine.data}/postgres/%f.gz"
        archiving = {"archive_mode": "on", "archive_timeout": 30, "archive_command": f"gzip -1 <%p >{saved} && sync {saved}"}
        settings = {
            "scope": "shop",
            "name": machine.name,
            "restapi": {"listen": f"{machine.address}:8008", "connect_address": f"{machine.address}:8008"},
            "etcd3": {"host": "127.0.0.1:2379"},
            "bootstrap": {"dcs": {**self.timers, "synchronous_mode": True, "postgresql": {"use_pg_rewind": True}}, "initdb": ["data-checksums"]},
            "postgresql": {
                "listen": "0.0.0.0:5432",
                "connect_address": f"{address}:5432",
                "data_dir": f"{machine.data}/postgres/data",
                "pgpass": f"{machine.data}/postgres/pgpass",
                "bin_dir": PROGRAMS,
                "pg_hba": ["host all,replication all all md5"],
                "parameters": {"shared_buffers": "32MB", "unix_socket_directories": "/run", **archiving},
                "authentication": {
                    "superuser": {"username": "shop", "password": "secret"},
                    "replication": {"username": "follower", "password": "secret"},
                },
            },
        }
        (machine.folder / "patroni.yml").write_text(json.dumps(settings))
        machine.shell(f"install -d -o postgres {machine.data}/postgres")
        machine.spawn("patroni", "gosu", "postgres", "patroni", f"{machine.folder}/patroni.yml")

    def roles(self) -> dict[str, str]:
        answer: Any = json.loads(attempt("curl", "-sfm3", f"{self.machines[0].address}:8008/cluster").stdout or "{}")
        return {item["role"]: item["name"] for item in answer.get("members", []) if item["state"] in ("running", "streaming")}

    def is_settled(self) -> bool:
        return len(self.roles()) == 3

    def settle(self) -> None:
        until("Patroni has a synchronous follower", self.is_settled, TIMEOUT)
        self.history.await_commits()

    @property
    def primary(self) -> Machine:
        return next(machine for machine in self.machines if machine.name == self.roles()["leader"])

    def switch_over(self) -> None:
        request = {"leader": self.primary.name, "candidate": self.roles()["sync_standby"]}
        run("curl", "-sf", "--json", json.dumps(request), f"{self.primary.address}:8008/switchover")


class Pryvd(Shop):
    def __init__(self, machines: list[Machine]) -> None:
        super().__init__(machines, [PROGRAMS])
        self.others = ""
        self.apply(line="replicas: 3")
        set_up_backups(self)

    @staticmethod
    def start(machine: Machine) -> None:
        machine.start()

    def switch_over(self) -> None:
        self.any.pryvd("component", "switchover", "shop.db/0")


def pause_of(product: Patroni | Pryvd, event: Callable[[], None]) -> float:
    for machine in product.machines:
        if not machine.pid:
            machine.boot()
            product.start(machine)
    product.settle()
    started = time.monotonic()
    event()
    product.history.await_commits()
    return product.history.longest_gap(started)


def cpu_seconds_by_program() -> collections.Counter[str]:
    """The time of a process that has exited counts for its parent."""
    seconds: collections.Counter[str] = collections.Counter()
    for stat in Path("/proc").glob("[0-9]*/stat"):
        with contextlib.suppress(OSError):
            name, fields = stat.read_text().split("(", 1)[1].rsplit(")", 1)
            seconds[name] += sum(map(int, fields.split()[11:15])) / os.sysconf("SC_CLK_TCK")
    return seconds


def throughput(product: Patroni | Pryvd) -> float:
    product.settle()
    product.history.writing.clear()
    primary = product.primary
    target = f"host={product.host_of(primary)} user=shop password=secret target_session_attrs=read-write"
    run(*primary.inside, f"{PROGRAMS}/pgbench", "-i", "-s4", target)
    # The first run covers the archiving of the load. The second one is as long as the interval between pryvd's uploads.
    run(*primary.inside, f"{PROGRAMS}/pgbench", "-c4", "-T5", target)
    before = cpu_seconds_by_program()
    output = run(*primary.inside, f"{PROGRAMS}/pgbench", "-c4", "-T30", target)
    say("CPU seconds: " + ", ".join(f"{name} {seconds:.1f}" for name, seconds in (cpu_seconds_by_program() - before).most_common(8)))
    product.history.writing.set()
    return float(re.findall(r"tps = ([\d.]+)", output)[0])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("product", choices=["pryvd", *TIMERS])
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--no-tunnel", action="store_true", help="Patroni's replicas stream without encryption")
    options = parser.parse_args()
    enter(Path(f"/tmp/pryvd-patroni-{time.time_ns() // 1000}"))
    machines = [Machine(number, 8) for number in (1, 2, 3)]
    try:
        tunnel = None if options.no_tunnel else Tunnel(machines)
        product = Pryvd(machines) if options.product == "pryvd" else Patroni(machines, TIMERS[options.product], tunnel)
        measurements: dict[str, Callable[[], float]] = {
            "transactions/s": lambda: throughput(product),
            "switchover in s": lambda: pause_of(product, product.switch_over),
            "failover in s": lambda: pause_of(product, lambda: product.primary.cut_power()),
        }
        for name, measure in measurements.items():
            values = [round(measure(), 1) for _ in range(options.rounds)]
            say(f"{options.product}: {name}: median {statistics.median(values)} of {values}")
    finally:
        for machine in machines:
            machine.keep_logs()


if __name__ == "__main__":
    main()
