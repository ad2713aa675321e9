#!/usr/bin/env python3
"""Runs Gitea with default settings on three sites that are far apart, and switches off each site while a client pushes. Requires root.

Usage: sites.py ROUND_TRIP_MS [QUIET_SECONDS]     No leader may be elected during those seconds, in which the client keeps pushing.
It needs 'tests/machines/prepare.sh out/machines apps'. TIME_LIMITS=1 also checks how soon Gitea is back.
"""

import collections
import fcntl
import itertools
import json
import os
import re
import select
import shutil
import struct
import sys
import threading
import time
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "postgres"))
from lab import Machine, attempt, create_cluster, enter, run, say, until

BACK_SECONDS = 20
SET_INTERFACE, TUN_WITHOUT_HEADER = 0x400454CA, 0x1001
COMPOSE = """name: gitea
services:
  server:
    image: localhost/gitea:1
    restart: always
    ports: ["3000:3000"]
    volumes: [data:/data]
    environment:
      GITEA__database__DB_TYPE: sqlite3
      GITEA__security__INSTALL_LOCK: "true"
      GITEA__server__OFFLINE_MODE: "true"
      GITEA__repository__ENABLE_PUSH_CREATE_USER: "true"
      GITEA__cron_0X2E_update_checker__ENABLED: "false"
volumes: { data: {} }
"""


class Site(Machine):
    def boot(self) -> None:
        """The switch no longer connects it to the other sites, so their packets are routed through the delay."""
        super().boot()
        run("bridge", "link", "set", "dev", self.name, "isolated", "on")


def delay_packets(seconds: float) -> None:
    def forward() -> None:
        packets: collections.deque[tuple[float, bytes]] = collections.deque()
        while True:
            if select.select([tun], [], [], max(0.0, packets[0][0] - time.monotonic()) if packets else None)[0]:
                packets.append((time.monotonic() + seconds, os.read(tun, 1 << 16)))
            while packets and packets[0][0] <= time.monotonic():
                os.write(tun, packets.popleft()[1])

    tun = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tun, SET_INTERFACE, struct.pack("16sH22x", b"line", TUN_WITHOUT_HEADER))
    for name, value in {"all/forwarding": 1, "all/rp_filter": 0, "line/rp_filter": 0, "switch/proxy_arp": 1}.items():
        Path(f"/proc/sys/net/ipv4/conf/{name}").write_text(f"{value}")
    Path("/proc/sys/net/ipv4/neigh/switch/proxy_delay").write_text("0")
    run("ip", "-batch", "-", text="link set line up txqueuelen 20000\nroute add 10.77.0.0/25 dev line table 7\nrule add iif switch table 7\n")
    if os.fork() == 0:
        forward()


class Gitea:
    def __init__(self, sites: list[Site]) -> None:
        self.sites = sites
        self.confirmed: dict[str, float] = {}
        create_cluster([*sites])
        first = sites[0]
        first.import_image("localhost/gitea:1", str(HERE / "../../out/machines/apps/gitea.tar"), 'ENTRYPOINT ["entry"]', "ENV GITEA_CUSTOM=/data/gitea", "ENV USER=git")
        Path("compose.yaml").write_text(COMPOSE)
        deployed = attempt("env", f"PRYVD_CONTAINER_ENGINE={first.folder}/engine.sock", *first.command("up", "--yes"))
        print(plan := deployed.stdout + deployed.stderr)
        assert deployed.returncode == 0 and "no confirmed write is lost" in plan and re.search(r"a round trip of \d+ ms", plan)
        user = "gitea admin user create --username ana --password correct-horse1 --email ana@example.com --must-change-password=false --access-token"
        until("Gitea has its tables", lambda: "Starting new Web server" in first.pryvd("logs", "gitea"))
        say("Gitea has started")
        [self.token] = re.findall(r"\b[0-9a-f]{40}\b", run(*first.command("exec", "-T", "-u", "git", "gitea/server", "--", *user.split())))
        run("git", "init", "-q", "work")

    def instance(self) -> dict[str, Any]:
        asked = next((site for site in self.sites if site.pid), self.sites[0])
        instance = asked.api("Components/GetComponent", name="gitea", mode={"stale": True}).get("component", {}).get("instances", [{}])[0]
        return instance | {"standby": instance.get("standby") or {}}

    def url(self) -> str:
        return f"http://ana:{self.token}@10.77.0.{self.instance().get('node', 'n1')[1:]}:3000/ana/notes.git"

    def push_forever(self) -> None:
        """Each push has its own branch, so that a later one does not bring back what was lost."""

        def push(branch: str, commit: str) -> None:
            sent = time.monotonic()
            if attempt("timeout", "20", "git", "-C", "work", "push", "-q", self.url(), f"{commit}:refs/heads/{branch}").returncode == 0:
                self.confirmed[branch] = sent

        for number in itertools.count():
            Path("work/file").write_bytes(os.urandom(3000))
            commit = run("sh", "-ec", "cd work; git add .; git -c user.name=a -c user.email=a@example.com commit -qm m; git rev-parse HEAD").strip()
            (thread := threading.Thread(target=push, args=(f"b{number}", commit), daemon=True)).start()
            thread.join(2)
            time.sleep(0.5)

    def await_push(self) -> float:
        started = time.monotonic()
        until("a push is confirmed", lambda: any(sent > started for sent in [*self.confirmed.values()]), interval=0.05)
        return time.monotonic() - started

    def settle(self) -> list[Site]:
        """Requires every confirmed push. Returns the home, the standby's site and the third one."""
        for site in self.sites:
            until("all sites are back", lambda: json.dumps(site.api("Nodes/ListNodes")).count('"state": "ready"') == 3)
        until("the standby is in sync behind the gate", lambda: {"inSync", "gated"} <= {key for key, value in self.instance()["standby"].items() if value})
        self.await_push()
        confirmed, instance = {*self.confirmed}, self.instance()
        missing = confirmed - {*re.findall(r"refs/heads/(\w+)", run("git", "ls-remote", self.url()))}
        assert not missing, f"confirmed pushes are gone: {missing}"
        order = [instance["node"], instance["standby"]["node"]]
        return sorted(self.sites, key=lambda site: [*order, site.name].index(site.name))

    def status(self) -> dict[str, Any]:
        return json.loads(attempt(*self.sites[0].command("status", "-o", "json")).stdout)


def main(round_trip_ms: int, quiet_seconds: int = 0) -> None:
    enter(folder := Path(f"/tmp/pryvd-sites-{time.time_ns() // 1000}"))
    say(f"logs in {folder}")
    delay_packets(round_trip_ms / 2000)
    sites = [Site(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        gitea = Gitea(sites)
        threading.Thread(target=gitea.push_forever, daemon=True).start()
        for role, place, leads in [("the home", 0, True), ("the home", 0, False), ("the standby", 1, True), ("the third site", 2, True)]:
            ordered = gitea.settle()
            lost, leader = ordered[place], ordered[place if leads else 2]
            if gitea.status()["leader"] != leader.name:
                leader.pryvd("raft", "transfer", leader.name)
            gitea.await_push()
            lost.cut_power()
            seconds = gitea.await_push()
            say(f"{role}{', which led,' if leads else ''} was lost: a push is confirmed after {seconds:.1f} s")
            assert seconds <= BACK_SECONDS or not os.environ.get("TIME_LIMITS")
            lost.power_on()
        gitea.settle()
        term = gitea.status()["term"]
        time.sleep(quiet_seconds)
        assert gitea.status()["term"] == term, "a leader was elected without a failure"
        gitea.settle()
        say(f"no election in {quiet_seconds} s, and none of {len(gitea.confirmed)} confirmed pushes is missing")
    finally:
        for site in sites:
            site.keep_logs()
    # The client still commits.
    shutil.rmtree(folder, ignore_errors=True)
    print("1 passed, 0 failed, 0 skipped")


main(*map(int, sys.argv[1:]))
