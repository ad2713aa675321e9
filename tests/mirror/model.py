"""Compares the mount with a plain folder, and the standby and its history with the mount."""

import random
import subprocess
import sys
from pathlib import Path

from pair import HERE, Pair, Tree, assert_equal, describe, until


def start_operations(seed: int, count: int, *folders: Path) -> subprocess.Popen[bytes]:
    for folder in folders:
        folder.mkdir(exist_ok=True)
        folder.chmod(0o777)
    return subprocess.Popen([sys.executable, "-B", HERE / "operations.py", str(seed), str(count), *folders])


def operate(seed: int, count: int, folder: Path) -> None:
    assert start_operations(seed, count, folder).wait(300) == 0


def restart_receiver(pair: Pair) -> None:
    pair.receiver.kill()
    pair.receiver.start()


def cut_standby(pair: Pair) -> None:
    pair.receiver.kill()
    pair.standby_disk.cut_power()
    pair.receiver.start()


def overflow_queue(pair: Pair) -> None:
    pair.receiver.kill()
    with open(pair.home / "large", "wb") as file:
        for _ in range(70):
            file.seek(0)
            file.write(b"x" * (1 << 20))
    pair.receiver.start()


def test_random_operations_equal_a_plain_folder_and_reach_the_standby(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base, standby_kind=dice.choice(["ext4", "ext4", "xfs"])) as pair:
        model = pair.home_disk.path / "model"
        points: dict[int, Tree] = {}
        pair.sync()
        for fault in dice.sample([Pair.sync, Pair.disconnect, restart_receiver, cut_standby, overflow_queue], 5):
            programs = [start_operations(dice.getrandbits(30), 1500, pair.home / "own", model)]
            programs += [start_operations(dice.getrandbits(30), 1500, pair.home / "shared") for _ in range(2)]
            points.update([pair.add_point()])
            fault(pair)
            pair.sync()
            points.update([pair.add_point()])
            assert pair.scrub() == 0
            assert [program.wait(300) for program in programs] == [0, 0, 0]
            assert_equal("the mount differs", describe(model, with_times=False), describe(pair.home / "own", with_times=False))
            pair.assert_mirrored()
            newest = max(points)
            del points[dice.choice(list(points))]
            pair.open(Keep={"UpTo": newest, "Points": list(points)})
            until("the point is deleted", lambda: pair.open()["Points"] == list(points))

        for point, expected in points.items():
            assert_equal(f"point {point} differs", expected, pair.export(point))
        pair.unmount()
        assert pair.promote()["IsComplete"]
        assert_equal("the promoted standby differs from the disk", describe(pair.home), describe(pair.tree))


def test_a_catch_up_under_load_repairs_any_difference(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base) as pair:
        operate(seed, 1500, pair.tree)
        for _ in range(3):
            pair.sender.kill()
            pair.remove_mount()
            operate(dice.getrandbits(30), 1000, pair.home)
            pair.sender.start()
            modified = pair.home.stat().st_mtime_ns
            programs = [start_operations(dice.getrandbits(30), 1500, pair.home) for _ in range(2)]
            pair.disconnect()
            until("the programs write", lambda: pair.home.stat().st_mtime_ns != modified or programs[0].poll() is not None)
            pair.connect()
            assert [program.wait(300) for program in programs] == [0, 0]
            pair.assert_mirrored()
