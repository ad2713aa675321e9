#!/usr/bin/env python3
"""Measures the longest wait of a visitor during an update, a restart and a failover, beside docker compose. Requires root.

Three daemons run with default settings, the proxy and a mirrored standby. Both services of the project start and stop at once, so
the whole pause is overhead. Compose runs the same file on the first machine's engine. Exits with 1 if a required time is missed.
"""

import argparse
import http.client
import json
import shutil
import socket
import ssl
import statistics
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path.append(str(HERE.parents[1] / "postgres"))
import lab
from lab import Machine, create_cluster, run, until

IMAGES, SITE, COMPOSE_PORT = ("localhost/pauses:1", "localhost/pauses:2"), "shop.example", 9090
SERVE = "trap exit TERM; httpd -f -p 8000 -h /www & wait"
VISIT_INTERVAL_SECONDS = 0.02
# The required times hold on a host where compose needs this long for an update, and grow on a slower one.
REFERENCE_SECONDS = 0.9
REQUIRED_SECONDS = {"an update": 1.5, "a new image": 1.5, "a restart": 1.5, "a planned failover": 2.5, "a lost machine": 7.0}
DEAD_TIMEOUT_SECONDS = 5.0
UNVERIFIED = ssl._create_unverified_context()


def import_images(machine: Machine) -> None:
    run("sh", "-ec", """mkdir -p image/bin image/www; cp /bin/busybox image/bin; echo served >image/www/index.html
        ln -s busybox image/bin/sh; ln -s busybox image/bin/httpd; tar -cf image.tar -C image .""")
    for image in IMAGES:
        machine.import_image(image, "image.tar", f"LABEL name={image}")


def enable_proxy(machine: Machine) -> None:
    run("sh", "-ec", f"openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -subj /CN={SITE} -keyout key -out crt; cat crt key >site.pem")
    machine.pryvd("var", "set", "--secret", "https.pem=@site.pem")
    proxy = machine.pryvd("https", "export").split("\n---\n")[0]
    Path("proxy.yaml").write_text(proxy + '\n---\ncomponent: certificates\ncount: 0\ncommand: ["true"]\nports: {challenge: auto}\n')
    machine.pryvd("component", "apply", "proxy.yaml", "--yes")


def write_project(name: str, port: int, version: int, image: str, **own_keys: Any) -> str:
    server = {"image": IMAGES[0], "command": ["sh", "-c", SERVE], "restart": "always"}
    web = server | {"image": image, "ports": [f"{port}:8000"], "environment": {"VERSION": str(version)}, "volumes": ["data:/data"], "depends_on": ["db"]}
    project = {"name": name, "services": {"web": web, "db": server | {"volumes": ["db:/data"]}}, "volumes": {"data": {}, "db": {}}}
    (path := Path(f"{name}.yaml")).write_text(json.dumps(project | {"x-pryvd": own_keys}))
    return str(path)


def is_served(address: str, port: int, seconds: float) -> bool:
    connection = http.client.HTTPConnection(SITE)
    try:
        connection.sock = socket.create_connection((address, port), seconds)
        if port == http.client.HTTPS_PORT:
            connection.sock = UNVERIFIED.wrap_socket(connection.sock, server_hostname=SITE)
        connection.request("GET", "/")
        return connection.getresponse().read() == b"served\n"
    except (OSError, http.client.HTTPException):
        return False
    finally:
        connection.close()


def longest_pause(action: Callable[[], object], visit: Callable[[], bool]) -> tuple[float, int]:
    """Returns the longest time between two answers, and the number of failed visits."""
    until("the site answers", visit)
    answers, failures, done = [time.monotonic()], [], threading.Event()

    def keep_visiting() -> None:
        while not done.wait(VISIT_INTERVAL_SECONDS):
            (answers if visit() else failures).append(time.monotonic())

    (visitor := threading.Thread(target=keep_visiting)).start()
    try:
        action()
        ended = time.monotonic()
        until("the site answers again", lambda: answers[-1] > ended + 0.5)
    finally:
        done.set()
        visitor.join()
    return max(later - earlier for earlier, later in zip(answers, answers[1:])), len(failures)


class Site:
    def __init__(self, machines: list[Machine], compose: str) -> None:
        self.machines, self.first, self.compose_program = machines, machines[0], compose
        self.version, self.image = 0, IMAGES[0]
        create_cluster(machines)
        import_images(self.first)
        enable_proxy(self.first)

    def instance(self, asked: Machine) -> dict[str, Any]:
        return dict(asked.api("Components/GetComponent", name="shop").get("component", {}).get("instances", [{}])[0])

    def settle(self) -> tuple[Machine, Machine]:
        """Waits until the project is protected and no job runs. Returns its machine, and the one that has no copy of it."""

        def is_settled() -> bool:
            is_idle = all(job["state"] != "running" for job in self.first.api("Jobs/ListJobs").get("jobs", []))
            proxies = self.first.api("Components/GetComponent", name="proxy").get("component", {}).get("instances", [])
            has_proxies = [proxy["state"] for proxy in proxies] == ["healthy"] * len(self.machines)
            return is_idle and has_proxies and bool((self.instance(self.first).get("standby") or {}).get("gated"))

        until("the standby is in sync", is_settled, seconds=180, interval=1)
        instance = self.instance(self.first)
        order = [instance["node"], instance["standby"]["node"]]
        home, _, third = sorted(self.machines, key=lambda machine: [*order, machine.name].index(machine.name))
        return home, third

    def update(self) -> None:
        self.version += 1
        file = write_project("shop", 8080, self.version, self.image, routes={SITE: "web"})
        run("env", f"PRYVD_CONTAINER_ENGINE={self.first.folder}/engine.sock", *self.first.command("compose", "-f", file, "up", "-d", "--yes"))

    def change_image(self) -> None:
        """Unlike a new variable, a new image gets a restore point of the data."""
        self.image = IMAGES[self.image == IMAGES[0]]
        self.update()

    def compose(self, *arguments: str) -> None:
        file = write_project("plain", COMPOSE_PORT, self.version, self.image)
        run("env", f"DOCKER_HOST=unix://{self.first.folder}/engine.sock", self.compose_program, "-f", file, *arguments)

    def lose(self, home: Machine, asked: Machine) -> None:
        home.cut_power()
        until("the project has failed over", lambda: self.instance(asked).get("node") not in (home.name, None), interval=1)


def measure(site: Site, rounds: int, plugs: int) -> dict[str, list[float]]:
    pauses: dict[str, list[float]] = {}

    def record(name: str, action: Callable[[], object], proxy: Machine | None) -> None:
        target = (proxy.address, http.client.HTTPS_PORT, 30.0) if proxy else (site.first.address, COMPOSE_PORT, 0.1)
        seconds, failures = longest_pause(action, lambda: is_served(*target))
        lab.say(f"{name}: {seconds:.2f} s, {failures} failed visits")
        assert not (failures and proxy and name != "a lost machine"), "a planned action has failed a request"
        pauses.setdefault(name, []).append(seconds)

    site.update()
    site.compose("up", "-d")
    for _ in range(rounds):
        record("an update", site.update, site.settle()[1])
        record("a new image", site.change_image, site.settle()[1])
        record("an update, compose", lambda: site.compose("up", "-d"), None)
        record("a restart", lambda: site.first.pryvd("restart", "shop", "--yes"), site.settle()[1])
        record("a restart, compose", lambda: site.compose("restart"), None)
        record("a planned failover", lambda: site.first.pryvd("failover", "shop", "--yes"), site.settle()[1])
    site.compose("down")
    for _ in range(plugs):
        home, third = site.settle()
        record("a lost machine", lambda: site.lose(home, third), third)
        home.power_on()
    return pauses


def report(pauses: dict[str, list[float]]) -> int:
    """Returns the number of missed times."""
    scale, missed = max(1.0, statistics.median(pauses["an update, compose"]) / REFERENCE_SECONDS), 0
    for name, times in pauses.items():
        line = f"{name:20} {statistics.median(times):5.2f} s ({min(times):.2f} to {max(times):.2f})"
        if name in REQUIRED_SECONDS:
            fixed = DEAD_TIMEOUT_SECONDS if name == "a lost machine" else 0
            limit = fixed + scale * (REQUIRED_SECONDS[name] - fixed)
            missed += (is_missed := statistics.median(times) > limit)
            line += f", required {limit:.2f} s{': MISSED' if is_missed else ''}"
        print(line)
    return missed


def main() -> int:
    parser = argparse.ArgumentParser('make bench ARGS="pauses ..."', description=__doc__)
    parser.add_argument("--rounds", type=int, default=5, help="of the planned actions")
    parser.add_argument("--plugs", type=int, default=3, help="how often a machine loses power")
    parser.add_argument("--compose", default=shutil.which("docker-compose") or HERE.parents[2] / "out/compose/bin/docker-compose")
    options = parser.parse_args()
    if not (compose := Path(options.compose).resolve()).exists():
        parser.error(f"{compose} is missing. Pass --compose, or run 'micromamba create -p $PWD/out/compose -c conda-forge docker-compose'.")
    lab.enter(folder := Path(f"/tmp/pryvd-pauses-{time.time_ns() // 1000}"))
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        pauses = measure(Site(machines, str(compose)), options.rounds, options.plugs)
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    return 1 if report(pauses) else 0


if __name__ == "__main__":
    sys.exit(main())
