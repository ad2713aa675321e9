#!/usr/bin/python3
"""years: compresses three years on three machines, and fails if the third year has left more behind than the second.
outage: a node joins right after 40 days without power.
projects: one node runs 100 small projects, or PROJECTS, and their deletion leaves nothing in the engine.

Requires root. ENGINE=docker selects docker, and PRYVD another build.
"""

import argparse
import json
import os
import time
from pathlib import Path

import usage
from cluster import DAY, IMAGE, MINUTE, Clock, Node, lab

IDLE = """[sh, -c, 'trap "exit 0" TERM; echo started; sleep 100000 & wait']"""
PREVIEWS = 3
PROJECTS = int(os.environ.get("PROJECTS", "100"))
# The shorter timeout makes the nodes report their clocks twice a second. Weekly restore tests would never end.
# The other settings shorten the bounds.
SETTINGS = """dead_timeout_ms=2500 backup.test=0s component.max_versions=2 component.deleted_hours=1 history.max_versions=2
events.max_age_hours=24"""
# The job runs in each half of a short year, too. Its first container after a power cut adds the engine's own firewall rules.
JOB = f"""component: report
schedule: "0 3 1,16 * *"
constraints: [{{ tag: node, is: n2 }}]
parts: {{ report: {{ image: {IMAGE}, command: [sh, -c, "echo done"], run: once }} }}
"""


def apply(node: Node, name: str, text: str, *options: str) -> None:
    file = Path(name, "compose.yaml" if "services:" in text else "component.yaml")
    file.parent.mkdir(exist_ok=True)
    file.write_text(text)
    node.pryvd("component", "apply", file.resolve(), "--yes", *options)


def compose(version: str) -> str:
    return f"""name: shop
x-pryvd: {{ constraints: [{{ tag: node, is: n1 }}], update: {{ healthy_for: 0s }} }}
services:
  web:
    image: {IMAGE}
    command: {IDLE}
    environment: {{ VERSION: "{version}" }}
    ports: ["8000"]
    volumes: [uploads:/uploads]
volumes: {{ uploads: }}
networks: {{ default: {{ driver_opts: {{ com.docker.network.driver.mtu: 1300 }} }} }}
"""


def count_healthy(node: Node) -> int:
    return sum(instance["state"] == "healthy" for item in node.components() for instance in item.get("instances", []))


def create_token(node: Node) -> str:
    return lab.until("a token", lambda: node.api("Tokens/CreateToken").get("token"))


def add_node(nodes: list[Node]) -> Node:
    node = Node(len(nodes) + 1)
    nodes.append(node)
    node.start()
    lab.until("the daemon listens", node.socket.exists)
    return node


def run_previews(first: Node, clock: Clock, spaces: list[str]) -> None:
    """Steps of more than an hour count as downtime, which postpones every deletion."""
    for space in spaces:
        first.call("Namespaces/PutNamespace", name=space, create=True, expiresInMs=30 * MINUTE * 1000)
        apply(first, space, compose(space), "--namespace", space, "--detach")
    lab.until("the previews are healthy", lambda: count_healthy(first) > len(spaces))
    clock.advance(first, 50 * MINUTE)
    lab.until("the previews are deleted", lambda: len(first.components()) == 2)
    for _ in range(2):
        clock.advance(first, 50 * MINUTE)
    lab.until("the previews are purged", lambda: "pr-" not in json.dumps(first.api("Namespaces/ListNamespaces")))


def replace_third_node(nodes: list[Node]) -> None:
    """The join waits for the renewal of the certificates, which have expired meanwhile."""
    first, old, new = nodes[0], nodes[-1], add_node(nodes)
    token = create_token(first)
    lab.until("the new node joins", lambda: not new.try_join(first, token) or time.sleep(3))
    first.pryvd("node", "decommission", old.name, "--yes")
    old.cut_power()


def run_year(nodes: list[Node], clock: Clock, year: int, days: int) -> None:
    first, second = nodes[:2]
    for half in (1, 2):
        lab.say(f"year {year}, half {half}")
        clock.advance(first, days * DAY // 2)
        apply(first, "shop", compose(f"{year}.{half}"))
        run_previews(first, clock, [f"pr-{year}{half}{number}" for number in range(PREVIEWS)])
        if half == 1:
            first.pryvd("backup", "create")
            second.cut_power()
            second.power_on()
            lab.until("the node is back", lambda: second.api("Vars/ListVars").get("vars"))
            replace_third_node(nodes)
    # Output that still awaits its cleanup would raise the baseline of the next comparison.
    lab.until("the previews' output is deleted", lambda: "_pr-" not in first.shell(f"ls {first.data}/pryvd/logs"))


def find_growth(nodes: list[Node], before: list[dict[str, int]]) -> list[str]:
    return [f"{node.name}: {line}" for node, old in zip(nodes, before) for line in usage.find_growth(old, usage.measure(node))]


def plant_leak(first: Node, before: list[dict[str, int]]) -> None:
    """Shows that the comparison can fail, with what a purge would leave behind if it forgot the output and the network."""
    for number in range(PREVIEWS):
        first.shell(f"mkdir -p {first.data}/pryvd/logs/_pr-{number}_shop/0")
    lab.run(*first.inside, *first.engine, "network", "create", "forgotten")
    growth = find_growth([first], before)
    lab.say(f"the planted leak shows as {growth}")
    assert all(any(name in line for line in growth) for name in ("files of logs", "networks of the engine"))


def years(nodes: list[Node], options: argparse.Namespace) -> None:
    clock = Clock()
    nodes.extend(Node(number) for number in (1, 2, 3))
    first = nodes[0]
    lab.create_cluster(nodes)
    first.import_busybox()
    Path("repository").mkdir()
    first.pryvd("backup", "setup", Path("repository").resolve(), "--schedule", "none", "--keep", "last=2")
    first.pryvd("var", "set", *(f"pryvd.{setting}" for setting in SETTINGS.split()))
    apply(first, "report", JOB, "--detach")
    run_year(nodes, clock, 1, options.days)
    run_year(nodes, clock, 2, options.days)
    before = [usage.measure(node) for node in nodes[:2]]
    run_year(nodes, clock, 3, options.days)

    # Some cleanups run only every 30 s.
    deadline = time.monotonic() + 40
    while (growth := find_growth(nodes, before)) and time.monotonic() < deadline:
        time.sleep(5)
    after = usage.measure(first)
    for name, value in sorted(after.items()):
        print(f"{name:32} {before[0].get(name, 0):12} {value:12}")
    plant_leak(first, [after])
    problems = [f"has grown: {line}" for line in growth]
    problems += [f"has no rule in {usage.RULES.name}: {name}" for name in usage.find_without_rule(before[1] | after)]
    if (mtu := first.pryvd("exec", "-T", "shop/web", "cat", "/sys/class/net/eth0/mtu").strip()) != "1300":
        problems.append(f"the container has the MTU {mtu}, and not that of its file")
    if not any(instance.get("runs") for item in first.components() for instance in item["instances"]):
        problems.append("the scheduled component never ran")
    assert not problems, "\n".join(problems)


def outage(nodes: list[Node], _: argparse.Namespace) -> None:
    clock = Clock()
    first = add_node(nodes)
    first.pryvd("init", "--cluster", "lab")
    old_token = create_token(first)
    first.cut_power()
    clock.jump(40 * DAY)
    first.power_on()
    new = add_node(nodes)
    lab.until("the old token is refused", lambda: "is expired; create" in new.try_join(first, old_token), seconds=60)
    error = new.try_join(first, create_token(first))
    assert not error, error


def projects(nodes: list[Node], _: argparse.Namespace) -> None:
    node = add_node(nodes)
    node.pryvd("init", "--cluster", "lab")
    node.import_busybox()
    networks = len(node.list_engine("network", "ls"))
    project = f"component: p{{}}\nhome: move\nparts:\n  web:\n    image: {IMAGE}\n    command: {IDLE}\n"
    for numbers in (range(0, PROJECTS, 2), range(1, PROJECTS, 2)):
        apply(node, "projects", "---\n".join(project.format(number) for number in numbers), "--detach")
    lab.until("all projects are healthy", lambda: time.sleep(1) or count_healthy(node) == PROJECTS, seconds=600)
    assert len(node.list_engine("network", "ls")) == networks + PROJECTS
    lab.say(f"{PROJECTS} projects are healthy on {lab.ENGINE}")
    for number in range(PROJECTS):
        node.call("Components/DeleteComponent", name=f"p{number}")
    lab.until("the projects are deleted", lambda: time.sleep(1) or not node.components(), seconds=600)
    lab.until("the networks are removed", lambda: len(node.list_engine("network", "ls")) == networks)
    assert not node.list_engine("container", "ls", "-a")


def main() -> None:
    scenarios = {scenario.__name__: scenario for scenario in (years, outage, projects)}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("scenario", choices=scenarios)
    parser.add_argument("--days", type=int, default=365, help="length of a year")
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-years-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    lab.enter(options.folder)
    lab.say(f"logs in {options.folder}")
    nodes: list[Node] = []
    try:
        scenarios[options.scenario](nodes, options)
        lab.say(f"{options.scenario} passed")
    finally:
        if nodes and nodes[0].pid:
            Path("components.json").write_text(json.dumps(nodes[0].components(), indent=1))
        for node in nodes:
            node.keep_logs()


if __name__ == "__main__":
    main()
