#!/usr/bin/env python3
"""Catches up with the processes of the previous release, and reads the history that release 0.9 has stored. Requires root.

RELEASED and HISTORY_OF name their programs.
"""

import os
import random
from pathlib import Path

from folders import grow, shuffle, shuffling
from gate import WAYS, WRITES, Teller, await_request_to_continue_alone, stalled
from model import fail_over, operate
from networks import Network, order_gate
from pair import MIRROR, Pair, Process, Tree, assert_equal, enter, run, until
from returns import Machines, slow_link


def restart(process: Process, program: str) -> None:
    process.kill()
    process.command[0] = program
    process.start()


def check(pair: Pair, points: dict[int, Tree]) -> None:
    restart(pair.receiver, MIRROR)
    for point, expected in points.items():
        assert_equal(f"point {point} differs", expected, pair.read_point(point))


def catch_up(pair: Pair, dice: random.Random) -> None:
    grow(pair.home, dice, depth=3)
    for _ in range(4):
        with slow_link("4mbit"), shuffling(pair.home, dice.getrandbits(30), with_links=True):
            pair.sync()
        pair.assert_mirrored()
        pair.disconnect()
        for _ in range(20):
            shuffle(pair.home, dice, with_links=True)


def keep_gate(base: Path, first: str, second: str) -> None:
    """A container keeps the rules of one release, and gets a sender of the other."""
    with Pair(base) as pair, Network(1) as network:
        pair.unmount()
        restart(pair.sender, first)
        order_gate(pair, network)
        pair.sync()
        with Teller(network, pair.home / "file") as teller:
            with stalled(pair):
                teller.do(f"{WRITES['fsync']}; {WAYS['data']}")
                restart(pair.sender, second)
                order_gate(pair, network)
                teller.do(WAYS["datagram"])
                await_request_to_continue_alone(pair)
                assert not teller.has_told(), "the project has told of a write that the standby lacks"
            assert teller.has_told(30)


def main() -> None:
    base, released, dice = enter(), os.path.abspath(os.environ["RELEASED"]), random.Random(1)
    old = os.path.abspath(os.environ["HISTORY_OF"])
    keep_gate(base, released, MIRROR)
    keep_gate(base, MIRROR, released)
    with Machines(base) as pair:
        restart(pair.receiver, released)
        catch_up(pair, dice)
    with Pair(base) as pair:
        pair.unmount()
        restart(pair.sender, released)
        catch_up(pair, dice)
    with Pair(base) as pair:
        pair.unmount()
        for process in (pair.sender, pair.receiver):
            restart(process, old)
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

        restart(pair.receiver, old)
        fail_over(pair)
        until("the base is saved", Path(f"{pair.former}.mirror/base/index").exists)
        run("rm", "-rf", pair.home / "copy", pair.home / "table")
        check(pair, points)
    print("6 passed, 0 failed, 0 skipped")


main()
