#!/usr/bin/env python3
"""Reads the history that release 0.8 has stored, on a standby and after a failover. RELEASED names its program. Requires root."""

import os
import random
from pathlib import Path

from model import fail_over, operate
from pair import MIRROR, Pair, Process, Tree, assert_equal, enter, run, until


def restart(process: Process, program: str) -> None:
    process.kill()
    process.command[0] = program
    process.start()


def check(pair: Pair, points: dict[int, Tree]) -> None:
    restart(pair.receiver, MIRROR)
    for point, expected in points.items():
        assert_equal(f"point {point} differs", expected, pair.read_point(point))


def main() -> None:
    released, dice = os.path.abspath(os.environ["RELEASED"]), random.Random(1)
    with Pair(enter()) as pair:
        pair.unmount()
        for process in (pair.sender, pair.receiver):
            restart(process, released)
        (pair.home / "table").write_bytes(dice.randbytes(3_500_000))
        run("truncate", "-s", "9M", pair.home / "table")
        points: dict[int, Tree] = {}
        for _ in range(3):
            operate(dice.getrandbits(30), 500, plain := pair.home_disk.path / "plain")
            pair.sync()
            points.update([pair.add_point()])
            run("rm", "-rf", pair.home / "copy")
            run("cp", "-a", plain, pair.home / "copy")
            with open(pair.home / "table", "r+b") as file:
                os.pwrite(file.fileno(), dice.randbytes(300_000), dice.randrange(8 << 20))
        pair.sync()
        points.update([pair.add_point()])
        check(pair, points)

        restart(pair.receiver, released)
        fail_over(pair)
        until("the base is saved", Path(f"{pair.former}.mirror/base/index").exists)
        run("rm", "-rf", pair.home / "copy", pair.home / "table")
        check(pair, points)
    print("2 passed, 0 failed, 0 skipped")


main()
