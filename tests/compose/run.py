#!/usr/bin/python3
"""Runs the same commands through docker compose and 'pryvd compose', and compares the results.

Requires root and dockerd. DOCKER_COMPOSE and PRYVD name the two programs. With ENGINE=podman, the nodes use podman.
The sequence "upgraded" must come first. It starts on the previous release, whose program is named by RELEASED.
"""

import argparse
import os
import random
import sys
import time
import traceback
from pathlib import Path

import folders
import networks
import sequences
from registry import Registry
from sides import Pair, lab, machines

SEQUENCES = {sequence.__name__: sequence for sequence in folders.ALL + networks.ALL + sequences.ALL}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sequences", nargs="*", default=[name for name in SEQUENCES if name != "upgraded"], help=", ".join(SEQUENCES))
    parser.add_argument("--seed", type=int, default=random.randrange(10_000))
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-compose-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    failed = []
    count = 3 if any("failover" in name or "nodes" in name for name in options.sequences) else 1
    with machines(options.folder, count, os.environ["RELEASED"] if "upgraded" in options.sequences else lab.PRYVD) as (reference, nodes):
        lab.say(f"seed {options.seed}, logs in {options.folder}")
        random.seed(options.seed)
        for name in options.sequences:
            try:
                # An edit of a mounted file is an update for pryvd, which gives the service a new container.
                SEQUENCES[name](Pair(name, reference, nodes, compares_own_files=SEQUENCES[name] in sequences.ALL))
            except AssertionError:
                traceback.print_exc()
                failed.append(name)
                Registry.is_down = Registry.needs_login = False
    sys.exit(f"failed: {', '.join(failed)}" if failed else 0)


if __name__ == "__main__":
    main()
