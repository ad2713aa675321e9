"""Cuts the standby's power before each system call that changes its disk."""

import contextlib
import os
import random
import re
from collections import Counter
from collections.abc import Callable
from pathlib import Path

from model import operate
from pair import KEEP_METADATA, KEEP_NOTHING, Pair, assert_equal, describe, run, until

CALLS = "pwrite64,ftruncate,fallocate,?renameat,renameat2,linkat,unlinkat,mkdirat,utimensat,fsync,fdatasync,syncfs"
# How many steps of each test are tried. 0 tries all.
STEPS = int(os.environ.get("CUTS", "12"))


def cut_at_each_step(pair: Pair, seed: int, action: Callable[[], object], check: Callable[[], None]) -> None:
    """Runs the action once to count its calls, and then repeatedly from the same disk, with a cut at one of them."""
    dice, disk, saved, trace = random.Random(seed), pair.standby_disk, pair.base / "saved.img", pair.base / "trace"

    def copy_disk(source: Path, target: Path) -> None:
        pair.receiver.kill()
        disk.unmount()
        until("the disk is free", lambda: not run("losetup", "-j", disk.image))
        run("cp", "--sparse=always", source, target)
        disk.mount()

    copy_disk(disk.image, saved)
    strace = ["strace", "-f", "-o", str(trace), "-e", f"trace={CALLS}"]
    pair.receiver.start(strace)
    startup = set(re.findall(r"^\d+ +(\w+)\(", trace.read_text(), re.M))
    action()
    # strace counts the calls of each thread separately.
    counts = Counter(re.findall(r"^(\d+) +(\w+)\(", trace.read_text(), re.M))
    steps = sorted({(call, number + 1) for (_, call), count in counts.items() for number in range(count) if call not in startup})
    assert len(steps) > 10, steps
    # Rare calls, such as flushes, are chosen as often as frequent ones.
    frequency = Counter(call for call, _ in steps)
    steps.sort(key=lambda step: dice.random() * frequency[step[0]])
    cuts = 0
    for call, number in steps[: STEPS or None]:
        copy_disk(saved, disk.image)
        pair.receiver.start([*strace, "-e", f"inject={call}:signal=KILL:when={number}"])
        with contextlib.suppress(ConnectionError):
            cuts += 1
            action()
            cuts -= 1
        pair.receiver.kill()
        disk.cut_power(dice.choice([KEEP_METADATA, KEEP_NOTHING]))
        pair.receiver.start()
        try:
            check()
        except AssertionError as failure:
            raise AssertionError(f"after a cut at call {number} of {call}") from failure
    print(f"  {cuts} cuts out of {len(steps)} steps")
    assert cuts > 0


def test_a_batch_and_the_history_survive_a_cut(base: Path, seed: int) -> None:
    with Pair(base, standby_size="400M") as pair:
        points = []
        for number in range(3):
            operate(seed + number, 300, pair.home)
            pair.sync()
            points.append(pair.add_point())
        with pair.held():
            operate(seed + 3, 300, pair.home)
            pair.sync()
        expected, kept = describe(pair.home), dict(points[::2])

        def apply_and_merge() -> None:
            pair.open()
            with pair.held():
                pair.open(Keep={"UpTo": max(kept), "Points": list(kept)})
            until("the point is deleted", lambda: pair.open()["Points"] == list(kept))

        def check() -> None:
            present = pair.open()["Points"]
            assert set(kept) <= set(present)
            for point in present:
                assert_equal("the history differs", dict(points)[point], pair.read_point(point))
            assert pair.promote()["Stream"] == pair.record["Stream"]
            assert_equal("the standby differs", expected, describe(pair.tree))

        cut_at_each_step(pair, seed, apply_and_merge, check)


def test_a_cut_during_a_catch_up_leaves_the_old_state_or_the_new(base: Path, seed: int) -> None:
    with Pair(base, standby_size="400M") as pair:
        operate(seed, 400, pair.home)
        pair.assert_mirrored()
        old, old_id = describe(pair.home), str(pair.standby_id)
        pair.disconnect()
        operate(seed + 1, 300, pair.home)
        new = describe(pair.home)

        def catch_up_and_promote() -> None:
            pair.disconnect()
            pair.connect()
            until("the catch-up ends", lambda: pair.open() and pair.is_in_sync())
            pair.promote()

        def check() -> None:
            status = pair.promote()
            is_old = status["StandbyId"] == old_id
            assert status["IsComplete"] and not (is_old and pair.record["InSync"])
            assert_equal("the standby differs", old if is_old else new, describe(pair.tree))

        cut_at_each_step(pair, seed, catch_up_and_promote, check)
