"""A catch-up looks only into the folders that have changed, one at a time, while the service moves files between them."""

import contextlib
import os
import random
import shutil
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from model import cut_standby, restart_receiver
from operations import LIBC, check
from pair import KEEP_METADATA, KEEP_NOTHING, loopback_bytes, run, until
from returns import MIB, Machines, interrupt_catch_up, overwrite, slow_link

NAMES, EXCHANGE, CURRENT_FOLDER = "abcdef", 2, -100


def grow(folder: Path, dice: random.Random, depth: int) -> None:
    folder.mkdir(exist_ok=True)
    for name in NAMES:
        if depth and name < "e":
            grow(folder / name, dice, depth - 1)
        else:
            (folder / name).write_bytes(dice.randbytes(dice.randrange(100)))


def shuffle(root: Path, dice: random.Random, with_links: bool) -> None:
    """Makes one change. Most paths are deep, so that few changes show in the upper folders."""

    def choose() -> Path:
        path = root / dice.choice(NAMES)
        while dice.random() < 0.92 and path.is_dir():
            path /= dice.choice(NAMES + "g")
        return path

    def remove() -> None:
        if not path.is_dir():
            path.unlink()
        elif len(path.relative_to(root).parts) > 2:
            shutil.rmtree(path)

    def write_and_remove() -> None:
        overwrite(path, 0, dice.randbytes(8))
        path.unlink()

    path, other = choose(), choose()
    steps = [
        lambda: path.write_bytes(dice.randbytes(50)),
        lambda: overwrite(path, dice.randrange(50), dice.randbytes(8)),
        lambda: path.chmod(dice.choice([0o700, 0o755])),
        lambda: path.rename(other),
        lambda: check(LIBC.renameat2(CURRENT_FOLDER, bytes(path), CURRENT_FOLDER, bytes(other), EXCHANGE)),
        lambda: grow(path, dice, dice.randrange(2)),
        path.mkdir,
        remove,
    ]
    with contextlib.suppress(OSError):
        dice.choice(steps + [lambda: os.link(path, other), write_and_remove] * with_links)()


@contextlib.contextmanager
def shuffling(root: Path, seed: int, with_links: bool) -> Iterator[None]:
    def work(dice: random.Random) -> None:
        while not is_done:
            shuffle(root, dice, with_links)
            # This chooses the moments of the changes, and leaves a part of the link to the catch-up.
            time.sleep(dice.uniform(0, 0.005))

    is_done = False
    with ThreadPoolExecutor() as pool:
        workers = [pool.submit(work, random.Random(seed + number)) for number in range(2)]
        try:
            yield
        finally:
            is_done = True
        for worker in workers:
            worker.result()


def test_files_that_move_between_folders_reach_the_standby_after_any_return(base: Path, seed: int) -> None:
    dice = random.Random(seed)

    def change(counts: list[int]) -> None:
        for _ in range(dice.choice(counts)):
            shuffle(pair.home, dice, with_links)

    for with_links in (False, True):
        with Machines(base, period_ms=200) as pair:
            grow(pair.home, dice, depth=4)
            for _ in range(40 * with_links):
                files = sorted(path for path in pair.home.rglob("[ef]") if path.is_file())
                with contextlib.suppress(FileExistsError):
                    os.link(dice.choice(files), dice.choice(files).with_name("g"))
            with slow_link("4mbit"), shuffling(pair.home, dice.getrandbits(30), with_links):
                pair.sync()
            pair.assert_mirrored()
            for _ in range(int(os.environ.get("RETURNS") or 6)):
                pair.make_old()
                change([0, 3])
                pair.leave_standby()
                change([1, 3, 10, 50])
                if dice.random() < 0.5:
                    pair.unmount()
                else:
                    pair.cut_home(dice.choice([KEEP_METADATA, KEEP_NOTHING]))
                match dice.choice(["start", "start", "swap", "swap", "unknown"]):
                    case "swap":
                        pair.change_roles()
                    case "unknown":
                        pair.log.unlink()
                        pair.start_sender()
                    case _:
                        pair.start_sender()
                change([0, 3])
                if dice.random() < 0.5:
                    with slow_link("4mbit"), shuffling(pair.home, dice.getrandbits(30), with_links):
                        interrupt_catch_up(pair, dice.randrange(1_000, 20_000))
                        pair.connect()
                        until("the catch-up ends", lambda: pair.configure()["Phase"] in ("Applying", "Ready"))
                pair.assert_mirrored()


def test_folders_are_removed_and_moved_before_the_catch_up_has_reached_them(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        grow(pair.home, random.Random(seed), depth=4)
        pair.sync()
        pair.unmount()
        pair.log.unlink()
        pair.start_sender()
        with slow_link("1mbit"):
            interrupt_catch_up(pair, 30_000)
        for name in "abc":
            shutil.rmtree(pair.home / name)
        (pair.home / "d/a").rename(pair.home / "moved")
        pair.assert_mirrored()
        assert "The catch-up continues" in pair.sender.log.read_text()


def create_files(root: Path, count: int) -> None:
    for number in range(count):
        if number % 100 == 0:
            (folder := root / f"{number // 2_000}/{number // 100 % 20}").mkdir(parents=True)
        os.mknod(folder / f"{number:060}")


def test_the_cost_of_a_catch_up_does_not_follow_the_number_of_files(base: Path, _: int) -> None:
    with Machines(base) as pair:
        pair.unmount()
        create_files(pair.home / "many", 60_000)
        for _step in ("first copy", "full comparison"):
            pair.log.unlink()
            # The names of all files would not fit.
            pair.start_sender("env", f"DOTNET_GCHeapHardLimit={48 * MIB:x}")
            pair.sync()
            pair.unmount()

        for begin in (pair.start_sender, lambda: pair.change_roles(CompleteAtMs=1)):
            begin()
            (pair.home / "many/7/7/new").write_bytes(os.urandom(10))
            sent = loopback_bytes()
            pair.sync()
            assert loopback_bytes() - sent < 100_000
            pair.unmount()
        pair.start_sender()
        pair.assert_mirrored()


def test_changes_behind_the_mount_are_found_in_any_folder(base: Path, _: int) -> None:
    """Slow listings make the check continue after the standby is in sync, as a large tree does."""

    def is_repaired() -> bool:
        with pair.held():
            return (pair.tree / name).read_bytes() == (pair.home / name).read_bytes()

    with Machines(base) as pair:
        pair.unmount()
        for number in range(100):
            (pair.home / f"{number // 25}/{number % 25}").mkdir(parents=True)
        for top in pair.home.iterdir():
            (top / "0/large").write_bytes(os.urandom(5 * MIB))
        pair.start_sender()
        pair.make_old()
        for is_written_again in (False, True):
            pair.unmount()
            # The check reads the folder that comes first in the listing last.
            name = f"{os.listdir(pair.home)[0]}/0/large"
            overwrite(pair.home / name, 0, os.urandom(10))
            pair.start_sender(*"strace -fo /dev/null --seccomp-bpf -e trace=getdents64 -e inject=getdents64:delay_enter=50000".split())
            pair.sync()
            assert not is_repaired()
            if is_written_again:
                overwrite(pair.home / name, 9 * MIB // 2, b"through the mount")
            until("the change is found", is_repaired)
            pair.make_old()


def test_edits_in_a_former_home_are_found_in_any_folder(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        grow(pair.home, random.Random(seed), depth=3)
        for end_sender in (pair.unmount, pair.cut_home):
            for name in ("a/b/c/e", "b/c/d/e", "c/d/a/e"):
                (pair.home / name).write_text("live")
            pair.make_old()
            end_sender()
            with open(pair.home / "a/b/c/e", "a") as file:
                file.write(" and edited")
            (pair.home / "b/c/d/e").unlink()
            (pair.home / "c/d/a/e").chmod(0o600)
            (pair.home / "d/a/b" / end_sender.__name__).write_text("added")
            pair.change_roles()
            pair.assert_mirrored()


def test_the_holes_of_a_sparse_file_are_not_compared(base: Path, _: int) -> None:
    with Machines(base) as pair:
        with open(pair.home / "map", "wb") as file:
            file.truncate(1 << 40)
        overwrite(pair.home / "map", 1 << 38, b"on both sides")
        overwrite(pair.home / "map", 1 << 39, b"only on the standby")
        pair.sync()
        pair.unmount()
        pair.log.unlink()
        run("fallocate", "--punch-hole", "--offset", 1 << 39, "--length", MIB, pair.home / "map")
        overwrite(pair.home / "map", 3 << 38, b"only on the home")
        pair.start_sender()
        sent = loopback_bytes()
        pair.sync()
        assert loopback_bytes() - sent < MIB
        with pair.held(), open(pair.tree / "map", "rb") as file:
            assert [os.pread(file.fileno(), 30, part << 38).rstrip(b"\0") for part in (1, 2, 3)] == [b"on both sides", b"", b"only on the home"]


def test_a_file_changes_under_an_unknown_name_too(base: Path, _: int) -> None:
    """The sender has never seen the hard link in the other folder, and the catch-up passes that folder first."""

    def write_and_remove(path: Path) -> None:
        with open(path, "r+b", 0) as file:
            file.write(b"first")
            path.unlink()
            pair.sync()
            pair.leave_standby()
            file.write(b"second")

    def move_its_folder(path: Path) -> None:
        pair.leave_standby()
        path.parent.rename(path.parent.with_name("moved"))

    def replace(path: Path) -> None:
        pair.leave_standby()
        path.unlink()
        path.write_bytes(b"another file")

    for change in (write_and_remove, move_its_folder, replace):
        with Machines(base) as pair:
            for name in ("a/deep", "b/deep"):
                (pair.home / name).mkdir(parents=True)
            used, other = (pair.home / name / "deep/file" for name in os.listdir(pair.home))
            used.write_bytes(bytes(100))
            os.link(used, other)
            pair.sync()
            pair.reboot_home()
            pair.sync()
            change(used)
            pair.reboot_home()
            pair.assert_mirrored()


def test_a_renamed_folder_is_not_sent_again(base: Path, _: int) -> None:
    with Machines(base) as pair:
        for name in ("albums/2026/summer", "archive"):
            (pair.home / name).mkdir(parents=True)
        (pair.home / "albums/2026/summer/video").write_bytes(os.urandom(20 * MIB))
        pair.make_old()
        pair.leave_standby()
        (pair.home / "albums/2026").rename(pair.home / "archive/old")
        pair.reboot_home()
        sent = loopback_bytes()
        pair.assert_mirrored()
        assert loopback_bytes() - sent < MIB


def test_an_interrupted_first_copy_sends_and_reads_its_data_once(base: Path, _: int) -> None:
    with Machines(base) as pair:
        for number in range(40):
            (pair.home / f"{number % 4}").mkdir(exist_ok=True)
            (pair.home / f"{number % 4}/{number}").write_bytes(os.urandom(2 * MIB))
        sent, read = loopback_bytes(), pair.bytes_read(pair.sender)
        with slow_link():
            for _ in range(3):
                interrupt_catch_up(pair, 10 * MIB)
            for fault in (restart_receiver, cut_standby):
                received = loopback_bytes()
                pair.connect()
                until("a part is sent", lambda before=received: loopback_bytes() > before + 10 * MIB)
                fault(pair)
            pair.sync()
        assert pair.bytes_read(pair.sender) - read < 1.1 * 80 * MIB
        pair.assert_mirrored()
        assert loopback_bytes() - sent < 1.2 * 80 * MIB
        assert not run("find", pair.tree, "-name", ".pryvd-*")
