"""Puts the services of two projects into random networks, and compares who reaches whom."""

import contextlib
import json
import random
import shlex
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

from registry import HOST
from sides import Pair, Side, docker, lab

# The switch between the machines stands for the internet.
OUTSIDE = ("10.77.0.254", 8000)
SERVICES = (("web", "api", "db"), ("blog", "queue", "cache"))
# Each answer is a line such as "name db": the kind of the address, and the service that answered there.
Answers = frozenset[str]


class Outside(BaseHTTPRequestHandler):
    paths: set[str] = set()

    def do_GET(self) -> None:
        Outside.paths.add(self.path)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"outside")

    def log_message(self, *_: object) -> None:
        pass


@contextlib.contextmanager
def outside() -> Iterator[None]:
    with ThreadingHTTPServer(OUTSIDE, Outside) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        try:
            yield
        finally:
            server.shutdown()


@dataclass
class Container:
    service: str
    addresses: list[str]
    enter: list[str]


def containers(side: Side, projects: list[str]) -> list[Container]:
    """Includes the copies of a service, also those on other nodes."""
    found = []
    for machine in side.running:
        ids = lab.run(*docker(machine), "ps", "-q").split()
        for item in json.loads(lab.attempt(*docker(machine), "inspect", *ids).stdout or "[]"):
            variables = dict(line.partition("=")[::2] for line in item["Config"]["Env"])
            if variables.get("PROJECT") in projects:
                addresses = [network["IPAddress"] for network in item["NetworkSettings"]["Networks"].values()]
                found.append(Container(variables["SERVICE"], addresses, [*docker(machine), "exec", item["Id"]]))
    return found


def probe(running: list[Container], projects: list[str]) -> str:
    """Returns a script that tries every service by its name, its name in the private network and its addresses."""
    targets = {("address", "%s:%d" % OUTSIDE)} | {("address", address) for item in running for address in item.addresses}
    for project, names in zip(projects, SERVICES):
        targets |= {("name", name) for name in names} | {("address", f"{name}.{project}.internal") for name in names}
    tries = [f'(found=$(busybox timeout 4 wget -qO- http://{host}/name) && echo "{kind} $found") 2>/dev/null &' for kind, host in targets]
    return f"{' '.join(tries)} wait"


def parse(output: str) -> Answers:
    return frozenset(line for line in output.splitlines() if line.startswith(("name ", "address ")))


def reach(side: Side, projects: list[str]) -> dict[str, set[Answers]]:
    """The containers of a service must agree, so each set should have one element."""
    running = containers(side, projects)
    with ThreadPoolExecutor(len(running)) as pool:
        outputs = pool.map(lambda item: lab.attempt(*item.enter, "sh", "-c", probe(running, projects)).stdout, running)
    found: dict[str, set[Answers]] = {}
    for item, output in zip(running, outputs):
        found.setdefault(item.service, set()).add(parse(output))
    return found


def service(project: str, name: str, networks: list[str]) -> dict[str, Any]:
    """The service connects to the outside as its first action."""
    start = f"wget -qO- http://{OUTSIDE[0]}:{OUTSIDE[1]}/{project}/{name} & echo {name} >/name; exec httpd -f -p 80 -h /"
    return {
        "image": f"{HOST}/app:1",
        "command": ["sh", "-c", start],
        "environment": {"PROJECT": project, "SERVICE": name},
        "restart": "always",
        "stop_signal": "SIGKILL",
        "networks": random.sample(networks, random.choice((1, 1, 2))),
    }


def write(pairs: list[Pair], internal: set[str], is_spread: bool) -> None:
    """The first project defines two networks that the second one joins, one by its name and one as PROJECT_NETWORK."""
    first = pairs[0].pryvd.project
    own = {"default": {}, "back": {"internal": True}}
    defined = {"shared": {"name": f"{first}-shared", "internal": "shared" in internal}, "side": {"internal": "side" in internal}}
    joined = {"shared": {"name": f"{first}-shared", "external": True}, "side": {"name": f"{first}_side", "external": True}}
    for index, (pair, names, networks) in enumerate(zip(pairs, SERVICES, (own | defined, own | joined))):
        services = {name: service(pair.pryvd.project, name, list(networks)) for name in names}
        if index == 0:
            # Compose creates only the networks that a service uses.
            for network in defined:
                chosen = services[random.choice(names)]
                chosen["networks"] = sorted({*chosen["networks"], network})
            services["web"] |= {"x-pryvd": {"nodes": 2}} if is_spread else {"deploy": {"replicas": 2}}
        settings: dict[str, object] = {"update": {"healthy_for": "0s"}}
        if is_spread and index == 1:
            settings["constraints"] = [{"tag": "node", "is": "n3"}]
        elif is_spread:
            settings["constraints"] = [{"tag": "node", "not": "n3"}]
        lab.say(f"{pair.pryvd.project}: { {name: item['networks'] for name, item in services.items()} }")
        pair.write("compose.yaml", {"services": services, "networks": networks, "x-pryvd": settings})


def run(pair: Pair, line: str) -> None:
    with ThreadPoolExecutor() as pool:
        results = list(pool.map(lambda side: side.shell(line), (pair.docker, pair.pryvd)))
    assert not any(result.returncode for result in results), results


def compare(pair: Pair, projects: list[str]) -> dict[str, set[Answers]]:
    deadline = time.monotonic() + 60
    while (expected := reach(pair.docker, projects)) != (actual := reach(pair.pryvd, projects)):
        assert time.monotonic() < deadline, f"docker compose has {expected}\npryvd has {actual}"
    assert set(expected) == {*SERVICES[0], *SERVICES[1]}, expected
    assert all(f"name {name}" in answers for name, found in expected.items() for answers in found), expected
    return expected


def compare_one_off(pairs: list[Pair], projects: list[str], expected: dict[str, set[Answers]]) -> None:
    """A container of 'compose run' reaches what its service reaches."""
    index = random.randrange(len(pairs))
    side, name = pairs[index].pryvd, random.choice(SERVICES[index])
    script = shlex.quote(probe(containers(side, projects), projects))

    def reached(answers: Answers) -> set[str]:
        return {line.split()[1] for line in answers}

    def is_equal() -> bool:
        found = reached(parse(side.shell(f"compose run --rm -T --no-deps {name} sh -c {script}").stdout))
        lab.say(f"a one-off container of {name} reaches {sorted(found)}")
        return all(found == reached(answers) for answers in expected[name])

    lab.until(f"it reaches {expected[name]}", is_equal, seconds=40)


def networks(pair: Pair, is_spread: bool = False) -> None:
    pairs = [pair, Pair(f"{pair.pryvd.project}2", pair.docker.machines[0], pair.pryvd.machines)]
    projects = [item.pryvd.project for item in pairs]
    internal = {name for name in ("shared", "side") if random.random() < 0.4}
    with outside():
        for is_first in (True, False):
            write(pairs, internal, is_spread)
            for item in pairs:
                run(item, "compose up -d")
            expected = compare(pair, projects)
            if is_first:
                confined = {name for name, found in expected.items() if not any("address outside" in answers for answers in found)}
                early = {path.split("/")[2] for path in Outside.paths if path.split("/")[1] in projects}
                assert not confined & early, f"{confined & early} connected to the outside while starting"
            compare_one_off(pairs, projects, expected)
    for item in reversed(pairs):
        run(item, "compose down")


def networks_across_nodes(pair: Pair) -> None:
    networks(pair, is_spread=True)


ALL = (networks, networks_across_nodes)
