#!/usr/bin/python3
"""Runs the same commands through docker compose and 'pryvd compose', and compares the results.

Requires root and dockerd. DOCKER_COMPOSE and PRYVD name the two programs.
"""

import argparse
import os
import random
import sys
import time
import traceback
from pathlib import Path

os.environ["ENGINE"] = "docker"

import sequences
from registry import Registry
from sides import Pair, lab, serve_registry

SEQUENCES = {sequence.__name__: sequence for sequence in sequences.ALL}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("sequences", nargs="*", default=list(SEQUENCES), help=", ".join(SEQUENCES))
    parser.add_argument("--seed", type=int, default=random.randrange(10_000))
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-compose-{int(time.time())}"))
    options = parser.parse_args()
    lab.enter(options.folder)
    lab.say(f"seed {options.seed}, logs in {options.folder}")
    random.seed(options.seed)
    for name in ("DOCKER_HOST", "DOCKER_CONTEXT", "CONTAINER_HOST"):
        os.environ.pop(name, None)

    reference = lab.Machine(9, disk_gb=1)
    nodes = [lab.Machine(number, disk_gb=8) for number in ((1, 2, 3) if "failover" in options.sequences else (1,))]
    failed = []
    try:
        reference.spawn("engine", "dockerd", f"--data-root={reference.folder}/engine", *reference.engine[1:])
        lab.create_cluster(nodes)
        for machine in (reference, *nodes):
            serve_registry(machine)
        for tag in "12":
            Registry.publish(tag, tag)
        for name in options.sequences:
            try:
                SEQUENCES[name](Pair(name, reference, nodes))
            except AssertionError:
                traceback.print_exc()
                failed.append(name)
    finally:
        for machine in (reference, *nodes):
            machine.keep_logs()
    sys.exit(f"failed: {', '.join(failed)}" if failed else 0)


if __name__ == "__main__":
    main()
