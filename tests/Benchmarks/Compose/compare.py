#!/usr/bin/python3
"""Runs examples/shop on three machines with pryvd and on one with docker compose, and prints medians and ratios. Requires root.

See tests/Benchmarks/DESIGN.md."""

import argparse
import collections
import contextlib
import os
import pathlib
import shutil
import signal
import statistics
import sys
import time

sys.dont_write_bytecode = True
sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "machines"))

import lab
from sides import Compose, Pryvd, Side, build_app
from story.stage import Stage

SCENARIOS = ["deploy", "idle", "many"]


def parse_options() -> argparse.Namespace:
    parser = argparse.ArgumentParser('make bench ARGS="compose ..."', description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("--only", default=",".join(SCENARIOS), help="the scenarios to run")
    parser.add_argument("--pairs", type=int, default=3, help="how many times each figure is measured on each side")
    parser.add_argument("--seconds", type=float, default=60, help="how long idle CPU use is measured in each pair")
    parser.add_argument("--settle", type=float, default=310, help="seconds between the last deployment and the idle measurements")
    parser.add_argument("--projects", type=int, default=10, help="copies of the shop in the scenario 'many'")
    parser.add_argument("--docker", type=pathlib.Path, default="out/docker", help="the folder that tests/docker.sh has filled")
    parser.add_argument("--compose", type=pathlib.Path, default=shutil.which("docker-compose") or "out/compose/bin/docker-compose",
                        help="the program of docker compose, version 2.21 or later")
    options = parser.parse_args()
    options.only = options.only.split(",")
    if unknown := set(options.only) - set(SCENARIOS):
        parser.error(f"--only does not accept {', '.join(sorted(unknown))}; choose from {', '.join(SCENARIOS)}")
    if min(options.pairs, options.seconds, options.projects) <= 0 or options.settle < 0:
        parser.error("--pairs, --seconds and --projects must be positive, and --settle must not be negative")
    if not options.compose.is_file():
        parser.error(f"{options.compose} is missing. Pass --compose, or run 'micromamba create -p $PWD/out/compose -c conda-forge docker-compose'.")
    if os.geteuid() != 0:
        parser.error("the comparison requires root")
    return options


def cpu_seconds(site: lab.Lab, machine: lab.Machine) -> float:
    """The CPU time of everything that has run in the machine."""
    usage = pathlib.Path(f"/sys/fs/cgroup/unified/{site.prefix}-{machine.number}/cpu.stat").read_text().split()[1]
    return int(usage) / 1e6


class Comparison:
    def __init__(self, options: argparse.Namespace, site: lab.Lab, sides: list[Side]) -> None:
        self._options = options
        self._site = site
        self._sides = sides
        # Maps the name of a figure to its sides, and each side to its values in the order of the pairs.
        self._figures: dict[str, dict[str, list[float]]] = collections.defaultdict(lambda: collections.defaultdict(list))
        self._loads: list[float] = []
        self._projects = 0

    def deploy(self) -> None:
        """Times a second shop, because the first one brings the images to the machines and keeps them there."""
        self._grow(1)
        for pair in range(self._options.pairs):
            # The order alternates, so that no side always follows the other.
            for side in self._sides[::-1] if pair % 2 else self._sides:
                for figure, version in (("first deployment, s", 1), ("update of one service, s", 2)):
                    started = time.monotonic()
                    side.deploy(1, version)
                    self._record(figure, side, time.monotonic() - started)
                    side.require_healthy(2)
                side.remove(1)

    def idle(self, projects: int) -> None:
        """Both sides are measured in the same seconds, so other load affects them alike."""
        self._grow(projects)
        print(f"Shops on each side: {projects}. Waiting {self._options.settle:g} s.", flush=True)
        time.sleep(self._options.settle)
        figure = f"{projects} idle {'shop' if projects == 1 else 'shops'}, % of a core per machine"
        for _ in range(self._options.pairs):
            before, started = self._cpu_seconds_per_machine(), time.monotonic()
            time.sleep(self._options.seconds)
            after, elapsed = self._cpu_seconds_per_machine(), time.monotonic() - started
            for side in self._sides:
                self._record(figure, side, 100 * (after[side.name] - before[side.name]) / elapsed)
        for side in self._sides:
            side.require_healthy(projects)

    def print_summary(self) -> None:
        print(f"\n{'figure':44}{'pryvd':>8}{'compose':>9}  pryvd/compose")
        for figure, values in self._figures.items():
            ours, theirs = values[Pryvd.name], values[Compose.name]
            ratios = [one / other for one, other in zip(ours, theirs)]
            print(f"{figure:44}{statistics.median(ours):8.1f}{statistics.median(theirs):9.1f}  "
                  f"{statistics.median(ratios):.2f} ({min(ratios):.2f} to {max(ratios):.2f})")
        print(f"\nMedians of {self._options.pairs} pairs, with the range of the pairs' ratios.")
        print(f"Load average {min(self._loads):.1f} to {max(self._loads):.1f} on {os.cpu_count()} CPUs.")

    def _grow(self, projects: int) -> None:
        for number in range(self._projects, projects):
            for side in self._sides:
                side.deploy(number, version=1)
        self._projects = projects

    def _cpu_seconds_per_machine(self) -> dict[str, float]:
        return {side.name: statistics.mean(cpu_seconds(self._site, machine) for machine in side.machines) for side in self._sides}

    def _record(self, figure: str, side: Side, value: float) -> None:
        values = self._figures[figure][side.name]
        values.append(value)
        self._loads.append(os.getloadavg()[0])
        print(f"[{len(values)}/{self._options.pairs}] {side.name:8}{figure}: {value:.1f} (load {self._loads[-1]:.1f})", flush=True)


def main() -> None:
    options = parse_options()
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
    with contextlib.ExitStack() as cleanup:
        stage = Stage(cleanup)
        build_app(stage)
        pryvd, compose = Pryvd(stage), Compose(stage)
        compose.install(options.docker, options.compose)
        pryvd.install()
        comparison = Comparison(options, stage.site, [pryvd, compose])
        if "deploy" in options.only:
            comparison.deploy()
        if "idle" in options.only:
            comparison.idle(1)
        if "many" in options.only:
            comparison.idle(options.projects)
        comparison.print_summary()


if __name__ == "__main__":
    main()
