"""Network namespaces on one bridge, which stand for the containers of a project in tests without a daemon."""

import os
import subprocess
from typing import Any

from pair import Pair, run, until

BRIDGE, NODE, NODE6 = "project", "10.99.0.1", "fd99::1"


class Network:
    def __init__(self, number: int) -> None:
        self.address, self.lease = f"10.99.0.{number + 1}", None
        self.holder = subprocess.Popen(["unshare", "--net", "sleep", "infinity"])
        self.programs = [self.holder]
        until("the network exists", lambda: os.readlink(f"/proc/{self.holder.pid}/ns/net") != os.readlink("/proc/self/ns/net"))
        self.inside = ["nsenter", "-t", str(self.holder.pid), "-n"]
        if BRIDGE not in run("ip", "-br", "link"):
            run("ip", "-batch", "-", input=f"link add {BRIDGE} address 02:00:00:00:00:01 up type bridge\naddress add {NODE}/24 dev {BRIDGE}\naddress add {NODE6}/64 dev {BRIDGE} nodad\n")
        self.port = f"port{self.holder.pid}"
        run("ip", "link", "add", self.port, "master", BRIDGE, "up", "type", "veth", "peer", "name", "eth0", "netns", self.holder.pid)
        addresses = f"address add {self.address}/24 dev eth0\naddress add fd99::{number + 1}/64 dev eth0 nodad"
        run(*self.inside, "ip", "-batch", "-", input=f"link set lo up\n{addresses}\nlink set eth0 up\n")

    def __enter__(self) -> "Network":
        return self

    def __exit__(self, *_: object) -> None:
        run("ip", "link", "delete", self.port)
        run("ip", "neighbour", "flush", "dev", BRIDGE)
        for program in self.programs:
            program.kill()

    def start(self, *command: object, **options: Any) -> subprocess.Popen[Any]:
        self.programs.append(subprocess.Popen([*self.inside, *map(str, command)], **options))
        return self.programs[-1]

    def serve(self, port: int, *command: object, **options: Any) -> subprocess.Popen[Any]:
        server = self.start(*command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **options)
        until(f"port {port} is open", lambda: f":{port} " in run(*self.inside, "ss", "-ltn"))
        return server


def order_gate(pair: Pair, *networks: Network, is_wanted: bool = True, is_starting: bool = False) -> None:
    containers = [{"Pid": network.holder.pid, "IsCovered": True, "Lease": network.lease} for network in networks]
    status = pair.sender.call(Gate={"IsWanted": is_wanted, "IsStarting": is_starting, "Containers": containers})
    assert not status.get("GateError"), status["GateError"]
