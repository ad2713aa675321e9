#!/usr/bin/env python3
"""Tests the mirror's two processes without a cluster. Requires root.

Usage: run.py [PART OF A TEST'S NAME...]     SEED is the first seed, and SEEDS their number.
"""

import os
import sys
import time
import traceback

import damage
import folders
import gate
import likeness
import model
import power_cuts
import programs
import returns
import rules
import versions
import views
from pair import enter


def main() -> None:
    base, first = enter(), int(os.environ.get("SEED") or 1)
    tests = {
        f"{module.__name__}.{name}": test
        for module in (rules, gate, damage, likeness, versions, views, model, returns, folders, power_cuts, programs)
        for name, test in vars(module).items()
        if name.startswith("test_")
    }
    chosen = [name for name in tests if any(part in name for part in sys.argv[1:] or [""])]
    results, failures = [], []
    for seed in range(first, first + int(os.environ.get("SEEDS") or 1)):
        for name in chosen:
            started = time.monotonic()
            try:
                tests[name](base, seed)
                results.append("passed")
            except programs.Missing as missing:
                print(missing)
                results.append("skipped")
            except Exception:
                failures.append(f"{traceback.format_exc()}in {name}, seed {seed}\n")
                print(failures[-1], end="")
                results.append("failed")
            print(f"{results[-1]} {name}, seed {seed}, {time.monotonic() - started:.0f} s", flush=True)
    print(*failures, sep="", end="")
    print(", ".join(f"{results.count(kind)} {kind}" for kind in ("passed", "failed", "skipped")))
    sys.exit(not results or "failed" in results)


main()
