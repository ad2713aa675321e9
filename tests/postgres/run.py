#!/usr/bin/python3
"""Runs steps against a replicated PostgreSQL under writes, and checks the history of commits after each. See README.md."""

import argparse
import glob
import random
import time
from pathlib import Path

import administration
import advice
import archive
import backups
import cases
import checks
import collations
import faults
import large
import major
import old_disks
import operations
import projects
import providers
import unlogged
import users
from lab import Machine, attempt, enter, say
from shop import Shop

MODULES = (operations, backups, checks, faults, large, users, projects, administration, cases, archive, advice, providers,
           old_disks, unlogged, collations, major)
STEPS = {step.__name__: step for module in MODULES for step in module.ALL}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("steps", nargs="*", default=[step.__name__ for step in operations.DEFAULT], help=", ".join(STEPS))
    parser.add_argument("--faults", type=int, default=0, help="number of random faults after the steps")
    parser.add_argument("--seed", type=int, default=random.randrange(10_000))
    parser.add_argument("--programs", action="append", help="folder with PostgreSQL's programs; further ones for the steps of major.py")
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--disk-gb", type=int, default=8)
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-postgres-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    enter(options.folder)
    say(f"seed {options.seed}, logs in {options.folder}")
    random.seed(options.seed)
    steps = [STEPS[name] for name in options.steps] + random.choices(faults.ALL, k=options.faults)
    machines = [Machine(number, options.disk_gb) for number in range(1, options.nodes + 1)]
    try:
        shop = Shop(machines, options.programs or sorted(glob.glob("/usr/lib/postgresql/*/bin")))
        for step in steps:
            started = time.monotonic()
            say(step.__name__)
            step(shop)
            shop.settle()
            shop.alerts()
            say(f"  all {shop.history.check(shop.query)} commits exist; longest pause {shop.history.longest_gap(started):.1f} s")
    finally:
        for machine in [machine for machine in machines if machine.pid][:1]:
            for verb in ("component show shop", "event list --limit 1000", "status"):
                Path(f"{verb.split()[0]}.txt").write_text(attempt(*machine.command(*verb.split(), seconds=5)).stdout)
        for machine in machines:
            machine.keep_logs()


if __name__ == "__main__":
    main()
