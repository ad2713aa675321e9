#!/usr/bin/env python3
"""Runs the same work on three nodes of pryvd and of Nomad, in turns, and prints medians and ratios. Requires root.

The side 'nomad' has Nomad's default timers, and the side 'tuned' has those of pryvd. See tests/Benchmarks/DESIGN.md."""

import argparse
import collections
import os
import pathlib
import shutil
import signal
import statistics
import subprocess
import sys
import tempfile

from clusters import SIDES
from nodes import LINK_MBIT, Failed, own_cgroups, read, remove_cgroups, run
from scenarios import LOSES_A_NODE, SCENARIOS


def parse_options():
    parser = argparse.ArgumentParser("make bench ARGS=\"nomad ...\"", description=__doc__)

    def add_list(option, known, description):
        def parse(text):
            if unknown := set(text.split(",")) - set(known):
                parser.error(f"{option} does not accept {', '.join(sorted(unknown))}; choose from {', '.join(known)}")
            return text.split(",")

        parser.add_argument(option, type=parse, default=list(known), help=f"{description}; by default {','.join(known)}")

    add_list("--only", SCENARIOS, "the scenarios to run")
    add_list("--sides", SIDES, "the products to measure")
    parser.add_argument("--pairs", type=int, default=3, help="how many times each scenario runs with each side")
    parser.add_argument("--pryvd", default="out/publish/pryvd", help="the program to measure")
    parser.add_argument("--nomad", default=shutil.which("nomad") or "out/nomad/bin/nomad", help="Nomad's program")
    parser.add_argument("--dir", default="out/bench", help="where the nodes keep their files; a folder on a disk")
    parser.add_argument("--instances", type=int, default=100, help="instances in the scenario 'many'")
    parser.add_argument("--megabytes", type=int, default=500, help="the size of the data that moves")
    parser.add_argument("--seconds", type=float, default=10, help="how long idle CPU use is measured")
    parser.add_argument("--inside", nargs=2, help=argparse.SUPPRESS)
    return parser.parse_args()


def check_requirements(options):
    if os.geteuid() != 0 or not {"", "freezer"} <= set(own_cgroups()):
        sys.exit("The comparison requires root and hybrid control groups (systemd.unified_cgroup_hierarchy=0).")
    for tool in ("busybox", "ip", "tc"):
        if not shutil.which(tool):
            sys.exit(f"{tool} is missing. Install the packages busybox-static and iproute2.")
    if "pryvd" in options.sides and not os.path.isfile(options.pryvd):
        sys.exit(f"{options.pryvd} is missing. Run 'make publish'.")
    if options.sides != ["pryvd"] and not os.path.isfile(options.nomad):
        sys.exit(f"{options.nomad} is missing. Pass --nomad, or run 'micromamba create -p $PWD/out/nomad -c conda-forge nomad'.")


def run_isolated(options):
    """Runs this script again in namespaces that have no route to the outside, and cleans up after it."""
    check_requirements(options)
    os.makedirs(options.dir, exist_ok=True)
    with tempfile.TemporaryDirectory(prefix="nomad-", dir=options.dir) as work:
        work = pathlib.Path(work).resolve()
        unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
        inside = ["--inside", work, os.readlink("/proc/self/ns/net")]
        child = subprocess.Popen([*unshare, sys.executable, __file__, *sys.argv[1:], *inside])
        signal.signal(signal.SIGTERM, lambda *_: sys.exit(130))
        try:
            return child.wait()
        finally:
            child.kill()
            child.wait()
            remove_cgroups(f"{work.name}-*")


class Comparison:
    def __init__(self, options, work):
        self._options = options
        self._work = work
        self._clusters = {}
        # Maps the name of a figure to its sides, and each side to its values by pair.
        self._figures = collections.defaultdict(lambda: collections.defaultdict(dict))
        self._loads = []
        self.failures = 0

    def run_pair(self, pair):
        # The order alternates, so that no side always follows the same other side.
        sides = self._options.sides if pair % 2 else self._options.sides[::-1]
        for scenario in SCENARIOS:
            if scenario in self._options.only:
                for side in sides:
                    self._measure(pair, scenario, side)
        for side in list(self._clusters):
            self._clusters.pop(side).destroy()

    def print_summary(self):
        peers = [side for side in self._options.sides if side != "pryvd"]
        rows = [["figure", "pryvd", *[title for peer in peers for title in (peer, f"pryvd/{peer}")]]]
        for name, sides in self._figures.items():
            cells = [cell for peer in peers for cell in (median(sides[peer]), ratio(sides["pryvd"], sides[peer]))]
            rows.append([name, median(sides["pryvd"]), *cells])
        widths = [max(map(len, column)) for column in zip(*rows)]
        print()
        for row in rows:
            print("  ".join(cell.ljust(width) for cell, width in zip(row, widths)).rstrip())
        print(f"\nMedians of {self._options.pairs} pairs, with the range of the pairs' ratios. Links of {LINK_MBIT} Mbit/s.")
        print(f"Load average {min(self._loads):.1f} to {max(self._loads):.1f} on {os.cpu_count()} CPUs.")

    def _measure(self, pair, scenario, side):
        label = f"[{pair}/{self._options.pairs}] {scenario:15} {side:5}"
        needs_new_cluster = scenario in LOSES_A_NODE
        try:
            figures = SCENARIOS[scenario](self._cluster(side), self._options)
            for name, value in figures.items():
                self._figures[name][side][pair] = value
            print(label, "; ".join(f"{name}: {number(value)}" for name, value in figures.items()), flush=True)
        except Failed as failure:
            self.failures += 1
            needs_new_cluster = True
            print(label, f"FAILED: {failure}", flush=True)
            for node in self._clusters[side].nodes if side in self._clusters else []:
                print(f"{node.name}: {read(node.log)[-1000:]}", flush=True)
        self._loads.append(os.getloadavg()[0])
        if needs_new_cluster and side in self._clusters:
            self._clusters.pop(side).destroy()

    def _cluster(self, side):
        if side not in self._clusters:
            program = self._options.pryvd if side == "pryvd" else self._options.nomad
            self._clusters[side] = SIDES[side](self._work, pathlib.Path(program))
            self._clusters[side].form()
        return self._clusters[side]


def number(value):
    return f"{value:.0f}" if value >= 100 else f"{value:.3g}"


def median(values):
    return number(statistics.median(values.values())) if values else "-"


def ratio(ours, theirs):
    ratios = sorted(value / theirs[pair] for pair, value in ours.items() if theirs.get(pair))
    return f"{statistics.median(ratios):.2f} ({ratios[0]:.2f} to {ratios[-1]:.2f})" if ratios else "-"


def main():
    options = parse_options()
    if not options.inside:
        return run_isolated(options)

    work, outer_network = options.inside
    has_routes = len(read("/proc/net/route").splitlines()) > 1
    if os.getpid() != 1 or os.readlink("/proc/self/ns/net") == outer_network or has_routes:
        sys.exit("The comparison must run in its own namespaces, without a route.")
    run("ip", "link", "set", "lo", "up")
    comparison = Comparison(options, pathlib.Path(work))
    for pair in range(1, options.pairs + 1):
        comparison.run_pair(pair)
    comparison.print_summary()
    return 1 if comparison.failures else 0


if __name__ == "__main__":
    sys.exit(main())
