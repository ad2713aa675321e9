"""Compares the mount with a plain folder, and the standby and its history with the mount."""

import random
import subprocess
import sys
from pathlib import Path

from pair import HERE, Pair, Tree, assert_equal, describe, run, until
from storage import PAGE, allocated_pages, assert_same_storage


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
    check_random_operations(base, seed, "ext4", "ext4")


def test_a_standby_on_xfs_equals_its_home_on_ext4(base: Path, seed: int) -> None:
    check_random_operations(base, seed, "ext4", "xfs")


def test_a_standby_on_ext4_equals_its_home_on_xfs(base: Path, seed: int) -> None:
    check_random_operations(base, seed, "xfs", "ext4")


def test_a_standby_on_btrfs_equals_its_home_on_xfs(base: Path, seed: int) -> None:
    check_random_operations(base, seed, "xfs", "btrfs")


def test_a_standby_on_ext4_equals_its_home_on_btrfs(base: Path, seed: int) -> None:
    check_random_operations(base, seed, "btrfs", "ext4")


def check_random_operations(base: Path, seed: int, *kinds: str) -> None:
    dice = random.Random(seed)
    with Pair(base, kinds=kinds) as pair:
        model = pair.home_disk.path / "model"
        points: dict[int, Tree] = {}
        pair.sync()
        # Btrfs has no call that drops its unflushed writes.
        cut = restart_receiver if kinds[1] == "btrfs" else cut_standby
        for fault in dice.sample([Pair.sync, Pair.disconnect, restart_receiver, cut, overflow_queue], 5):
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
            assert_equal(f"point {point} differs", expected, pair.read_point(point))
        pair.unmount()
        assert pair.promote()["IsComplete"]
        assert_equal("the promoted standby differs from the disk", describe(pair.home), describe(pair.tree))
        # XFS and Btrfs also allocate space that no program has asked for.
        assert_same_storage(model, pair.home / "own", with_space=kinds[0] == "ext4")
        assert_same_storage(pair.home, pair.tree, with_space=kinds[0] == "ext4")


def test_space_is_reserved_and_freed_alike_on_all_file_systems(base: Path, _: int) -> None:
    """Each file gets one change in each batch. Sizes are in MiB."""
    changes = {
        "grown": (["fallocate -l 2M", "fallocate -o 4M -l 1M"], {0, 1, 4}),
        "beyond-the-end": (["truncate -s 1M", "fallocate -n -o 1M -l 2M"], {1, 2}),
        "punched": (["fallocate -l 3M", "fallocate -p -o 1M -l 1M"], {0, 2}),
        "zeroed": (["truncate -s 3M", "fallocate -z -o 1M -l 1M"], {1}),
        "truncated": (["fallocate -l 3M", "truncate -s 1M"], {0}),
        "released": (["fallocate -n -l 4M", "sh -c 'truncate -s 2M $0; truncate -s 1M $0'"], {0}),
        "sparse": (["truncate -s 1M", "truncate -s 9M"], set()),
    }

    def change(folder: Path, step: int) -> None:
        folder.mkdir(exist_ok=True)
        for name, (commands, _megabytes) in changes.items():
            run("sh", "-ec", f"touch {name}; {commands[step]} {name}", cwd=folder)

    for kinds in (("ext4", "xfs"), ("xfs", "btrfs"), ("btrfs", "ext4")):
        with Pair(base, kinds=kinds) as pair:
            for step in (0, 1):
                change(pair.home / "caught-up", step)
            for step in (0, 1):
                pair.assert_mirrored()
                change(pair.home / "two-batches", step)
            for step in (0, 1):
                change(pair.home / "one-batch", step)
            pair.assert_mirrored()
            for path in pair.tree.glob("*/*"):
                pages = {page for page in range((10 << 20) // PAGE) if (page * PAGE) >> 20 in changes[path.name][1]}
                assert allocated_pages(path) == pages, f"{kinds}: {path} differs in {sorted(allocated_pages(path) ^ pages)[::128]}"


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


def count_links(root: Path) -> dict[str, int]:
    return {name: (root / name).lstat().st_nlink for name in describe(root)}


def fail_over(pair: Pair) -> None:
    pair.sync()
    pair.unmount()
    pair.swap_roles()
