#!/usr/bin/python3
"""Times docker compose and 'pryvd compose' on equal work: one machine each, the same engine, three services and no replicas.

Requires root and dockerd. DOCKER_COMPOSE and PRYVD name the two programs. See tests/Benchmarks/DESIGN.md.
"""

import argparse
import collections
import os
import statistics
import time
from datetime import datetime
from pathlib import Path

from sequences import install, service
from sides import Pair, Side, lab, machines

STEPS = {
    "first up": "compose up --wait",
    "up without changes": "compose up --wait",
    "the same with -d": "compose up -d",
    "update of one service": "echo TAG=2 >.env; compose up --wait",
    "run --rm": "compose run --rm -T web migrate",
    "down": "compose down",
    "up after down": "compose up --wait",
}


def seconds(side: Side, line: str) -> float:
    started = time.monotonic()
    result = side.shell(line)
    assert result.returncode == 0, result
    taken = time.monotonic() - started
    lab.say(f"{datetime.now():%T.%f} {type(side).__name__:7}{taken:5.2f} s  {line}")
    return taken


def measure(pair: Pair, pryvd_first: bool) -> dict[str, tuple[float, float]]:
    """Returns the times of pryvd and of docker compose for each step. Both must end each step with the same containers and data."""
    project = install(pair, worker=service("worker", "1", "files", depends_on=["db"]))
    project["services"]["web"]["ports"] = ["8080:80"]
    pair.write("compose.yaml", project)
    sides = (pair.pryvd, pair.docker) if pryvd_first else (pair.docker, pair.pryvd)
    times = {}
    for step, line in STEPS.items():
        taken = {side: seconds(side, line) for side in sides}
        times[step] = (taken[pair.pryvd], taken[pair.docker])
        pair.compare(seconds=0)
    pair.run("compose down -v $YES")
    return times


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--pairs", type=int, default=3, help="how many times each figure is measured on each side")
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-compose-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    figures = collections.defaultdict(list)
    with machines(options.folder, 1) as (reference, nodes):
        images = Pair("images", reference, nodes)
        install(images, tag="2")
        images.run("compose up -d && compose stop")
        for number in range(options.pairs):
            for step, times in measure(Pair(f"shop{number}", reference, nodes), pryvd_first=number % 2 == 0).items():
                figures[step].append(times)

    print(f"\n{'seconds':24}{'pryvd':>8}{'compose':>9}  pryvd/compose")
    for step, pairs in figures.items():
        ours, theirs = map(statistics.median, zip(*pairs))
        ratios = [one / other for one, other in pairs]
        print(f"{step:24}{ours:8.2f}{theirs:9.2f}  {statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
    print(f"\nMedians of {options.pairs} pairs, with the range of the pairs' ratios, for {lab.PRYVD}.")
    print(f"Load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPUs.")


if __name__ == "__main__":
    main()
