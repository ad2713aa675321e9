"""A machine that returns exchanges only what has changed, and misses no change. Each catch-up is followed by a full comparison."""

import contextlib
import os
import random
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from model import operate, overflow_queue, start_operations
from pair import KEEP_METADATA, KEEP_NOTHING, Pair, Process, assert_equal, describe, loopback_bytes, run, until

Sequence = Callable[[Path], None]
MIB = 1 << 20
SOME_TIME = (10**18, 10**18)


class Machines(Pair):
    """A pair whose senders keep a record of their changes."""

    def __init__(self, base: Path, period_ms: int = 30_000, kinds: tuple[str, str] = ("ext4", "ext4"), size: str | None = "2G") -> None:
        self.period_ms = period_ms
        super().__init__(base, size=size, kinds=kinds)
        self.unmount()
        self.start_sender()

    @property
    def log(self) -> Path:
        return self.home_disk.path / "changes"

    def start_sender(self, *prefix: str) -> None:
        with self.configuring:
            self.sender.command[3] = str(self.home)
            self.sender.start(prefix, more=[f"--changes={self.log}", f"--after={self.record['Stream']}", f"--period-ms={self.period_ms}"])
            self.record = {"Epoch": self.record["Epoch"] + 1, "Stream": self.sender.call()["Stream"], "InSync": False}
            self.configure()

    def open(self, **more: object) -> dict[str, Any]:
        return super().open(ChangeLog=str(self.standby_disk.path / "changes"), **more)

    def promote(self) -> dict[str, Any]:
        return self.receiver.call(Action="Promote", Tree=str(self.tree), ChangeLog=str(self.standby_disk.path / "changes"))["Status"]

    def leave_standby(self) -> None:
        """Ends the connection, and keeps the standby's process."""
        self.configure(Target={"StandbyId": str(self.standby_id), "Host": "127.0.0.1", "Port": self.port + 1, "Key": self.open()["Key"]})

    def cut_home(self, keeps: int = KEEP_NOTHING) -> None:
        self.sender.kill()
        self.remove_mount()
        self.home_disk.cut_power(keeps)

    def reboot_home(self) -> None:
        self.unmount()
        self.home_disk.cut_power()
        self.start_sender()

    def change_roles(self, **more: object) -> None:
        """The sender has ended. Its folder becomes the standby, whatever the promoted tree lacks."""
        assert self.promote()["IsComplete"]
        run("rm", "-r", f"{self.tree}.mirror")
        self.home_disk, self.standby_disk, self.home, self.tree = self.standby_disk, self.home_disk, self.tree, self.home
        self.start_sender()
        self.open(**more)

    def make_old(self) -> None:
        """Afterwards, both sides are equal, and no file counts as recently changed."""
        self.sync()
        self.reboot_home()
        self.assert_mirrored()

    def catch_up(self) -> float:
        """Returns how many MiB both processes have read for it, after the earlier journal was applied."""
        if self.open()["Status"]["IsComplete"]:
            with self.held():
                pass
        before = self.bytes_read()
        self.sync()
        cost = (self.bytes_read() - before) / MIB
        self.assert_mirrored()
        return cost

    def bytes_read(self, *ends: Process) -> int:
        return sum(int(Path(f"/proc/{end.process.pid}/io").read_text().split()[1]) for end in ends or (self.sender, self.receiver))


def overwrite(path: Path, offset: int, data: bytes, flushes: bool = False) -> None:
    """Keeps the size and the time, as a power cut may."""
    status = path.stat()
    with open(path, "r+b", 0) as file:
        os.pwrite(file.fileno(), data, offset)
        os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
        if flushes:
            os.fsync(file.fileno())


def fill(pair: Machines, seed: int) -> None:
    dice = random.Random(seed)
    (pair.home / "database").write_bytes(dice.randbytes(60 * MIB))
    for number in range(40):
        (pair.home / f"photo-{number}").write_bytes(dice.randbytes(MIB))
    pair.make_old()


def test_a_reboot_of_either_side_reads_only_the_changes(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        fill(pair, seed)
        for offset in range(0, 60 * MIB, MIB):
            overwrite(pair.home / "database", offset, b"received")
        pair.sync()
        pair.reboot_home()
        assert pair.catch_up() < 2

        pair.leave_standby()
        overwrite(pair.home / "database", 30 * MIB, b"missed")
        run("chown", "-R", "1000", pair.home)
        pair.reboot_home()
        overwrite(pair.home / "database", 50 * MIB, b"after the reboot")
        assert pair.catch_up() < 20

        pair.make_old()
        overflow_queue(pair)
        overwrite(pair.home / "database", 10 * MIB, b"missed")
        assert pair.catch_up() < 20


def test_a_power_cut_reads_only_the_recent_ranges(base: Path, seed: int) -> None:
    with Machines(base, period_ms=1_000) as pair:
        fill(pair, seed)
        for offset in range(0, 60 * MIB, MIB):
            overwrite(pair.home / "database", offset, b"earlier")
        pair.sync()
        size = pair.log.stat().st_size
        until("the records have ended", lambda: pair.log.stat().st_size < min(size, 150))
        overwrite(pair.home / "database", 10 * MIB, b"only on the standby")
        pair.cut_home()
        pair.start_sender()
        assert pair.catch_up() < 20


def test_a_former_home_reads_only_what_either_side_has_changed(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        fill(pair, seed)
        overwrite(pair.home / "database", 0, b"before the move")
        pair.unmount()
        moved = describe(pair.home)
        pair.change_roles(CompleteAtMs=1)
        assert_equal("the promoted tree differs", moved, describe(pair.home))
        overwrite(pair.home / "photo-1", 0, b"after the move")
        with pair.held():
            assert_equal("the former home is not usable", moved, describe(pair.tree))
        assert pair.catch_up() < 4

        pair.leave_standby()
        overwrite(pair.home / "database", 20 * MIB, b"only on the former home", flushes=True)
        pair.cut_home()
        pair.change_roles()
        overwrite(pair.home / "database", 40 * MIB, b"only on the new home")
        assert pair.catch_up() < 24


def interrupt_catch_up(pair: Machines, after_bytes: int) -> None:
    sent = loopback_bytes()
    pair.connect()
    until("a part is sent", lambda: loopback_bytes() > sent + after_bytes)
    pair.leave_standby()
    until("the link has ended", lambda: not pair.open()["Status"]["IsConnected"])


@contextlib.contextmanager
def slow_link(rate: str = "100mbit") -> Iterator[None]:
    """Keeps a catch-up from ending before the test acts. The tests have a network namespace of their own."""
    run("tc", "qdisc", "add", "dev", "lo", "root", "tbf", "rate", rate, "burst", "256k" if rate == "100mbit" else "66k", "latency", "50ms")
    try:
        yield
    finally:
        run("tc", "qdisc", "del", "dev", "lo", "root")


def test_an_interrupted_catch_up_continues_and_keeps_the_previous_state(base: Path, seed: int) -> None:
    dice = random.Random(seed + 1)
    with Machines(base) as pair:
        operate(seed, 500, pair.home / "shared")
        fill(pair, seed)
        previous = describe(pair.home)
        pair.leave_standby()
        overwrite(pair.home / "database", 0, dice.randbytes(60 * MIB))
        (pair.home / "video").write_bytes(dice.randbytes(60 * MIB))
        sent = loopback_bytes()
        with slow_link():
            for _ in range(4):
                interrupt_catch_up(pair, 20 * MIB)
                operate(dice.getrandbits(30), 100, pair.home / "shared")
                overwrite(pair.home / dice.choice(["database", "video"]), dice.randrange(59 * MIB), b"meanwhile")
                with pair.held():
                    assert_equal("the previous state has changed", previous, describe(pair.tree))
        pair.assert_mirrored()
        assert loopback_bytes() - sent < 150 * MIB

        # Neither a queue that has overflowed nor a promotion may use the kept part.
        for promotes in (False, True):
            previous = describe(pair.home)
            pair.leave_standby()
            (pair.home / "video").write_bytes(dice.randbytes(70 * MIB))
            with slow_link():
                interrupt_catch_up(pair, 10 * MIB)
            if promotes:
                assert pair.promote()["IsComplete"]
                assert_equal("the promoted state differs", previous, describe(pair.tree))
            else:
                (pair.home / "video").write_bytes(dice.randbytes(70 * MIB))
                pair.assert_mirrored()


def make_twins(folder: Path, *names: str) -> None:
    """Creates files that only their content tells apart: they are born within one tick of the clock."""
    while True:
        for name in names:
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            (folder / name).unlink(missing_ok=True)
        for name in names:
            os.mknod(folder / name)
        if len(set(run("stat", "-c", "%.9W", *names, cwd=folder).split())) == 1:
            break
    for name in names:
        (folder / name).write_text(name.ljust(100))
        os.utime(folder / name, ns=SOME_TIME)


def swap_folders(home: Path) -> None:
    for old, new in ("ac", "ba", "cb"):
        (home / old).rename(home / new)


def replace_by_twin(home: Path) -> None:
    (home / "first").unlink()
    (home / "second").rename(home / "first")


def link_to_twin(home: Path) -> None:
    (home / "first").unlink()
    os.link(home / "second", home / "first")
    (home / "second").unlink()


def preallocate(home: Path) -> None:
    run("fallocate", "-l", "1M", home / "new")
    overwrite(home / "new", 0, b"x" * MIB)


def truncate_and_grow(home: Path) -> None:
    os.truncate(home / "large", MIB)
    os.truncate(home / "large", 10 * MIB)
    os.utime(home / "large", ns=SOME_TIME)


def punch_hole(home: Path) -> None:
    run("fallocate", "-p", "-o", "5M", "-l", "1M", home / "large")
    os.utime(home / "large", ns=SOME_TIME)


def write_through_link(home: Path) -> None:
    overwrite(home / "a/link", 9 * MIB, b"changed")
    (home / "a/link").unlink()


def replace_large_file(home: Path) -> None:
    (home / "a/link").unlink()
    (home / "large").unlink()
    (home / "large").write_bytes(b"x" * (10 * MIB))
    os.utime(home / "large", ns=SOME_TIME)


SEQUENCES: list[Sequence] = [swap_folders, replace_by_twin, link_to_twin, preallocate, truncate_and_grow, punch_hole, write_through_link, replace_large_file]


def check_sequences(base: Path, seed: int, interrupt: Callable[[Machines, Callable[[], None]], None], sequences: list[Sequence] = SEQUENCES) -> None:
    def change() -> None:
        for sequence in sequences:
            sequence(pair.home / sequence.__name__)

    with Machines(base) as pair:
        pair.unmount()
        for folder in [pair.home / sequence.__name__ for sequence in sequences]:
            make_twins(folder, "a/file", "b/file", "first", "second")
            (folder / "large").write_bytes(random.Random(seed).randbytes(10 * MIB))
            os.link(folder / "large", folder / "a/link")
            os.utime(folder / "large", ns=SOME_TIME)
        pair.start_sender()
        pair.make_old()
        interrupt(pair, change)
        # A record for one range must not stand for the rest of the file.
        for sequence in sequences:
            overwrite(pair.home / sequence.__name__ / "large", 0, b"later")
        pair.catch_up()
        assert pair.sender.log.read_text().count("Comparing all") == 1


def test_changes_that_only_the_home_has_are_found_after_a_power_cut(base: Path, seed: int) -> None:
    def interrupt(pair: Machines, change: Callable[[], None]) -> None:
        pair.leave_standby()
        change()
        run("sync", "-f", pair.home_disk.path)
        pair.cut_home()
        pair.start_sender()

    check_sequences(base, seed, interrupt)


def test_changes_that_the_home_has_lost_are_found_after_a_power_cut(base: Path, seed: int) -> None:
    def interrupt(pair: Machines, change: Callable[[], None]) -> None:
        change()
        # The rename returns when the standby has received everything.
        (pair.home / "last.new").touch()
        (pair.home / "last.new").rename(pair.home / "last")
        pair.cut_home(KEEP_METADATA if (pair.home / preallocate.__name__).exists() else KEEP_NOTHING)
        pair.start_sender()

    # The flush of a record would save the sequences before it.
    for sequence in SEQUENCES:
        check_sequences(base, seed, interrupt, [sequence])


def test_changes_that_only_a_former_home_has_are_found(base: Path, seed: int) -> None:
    def interrupt(pair: Machines, change: Callable[[], None]) -> None:
        pair.leave_standby()
        change()
        run("sync", "-f", pair.home_disk.path)
        pair.cut_home()
        pair.change_roles()

    check_sequences(base, seed, interrupt)


def test_changes_that_a_former_home_has_missed_are_found(base: Path, seed: int) -> None:
    def interrupt(pair: Machines, change: Callable[[], None]) -> None:
        pair.unmount()
        pair.change_roles(CompleteAtMs=1)
        change()

    check_sequences(base, seed, interrupt)


def test_changes_behind_the_mount_are_found(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        fill(pair, seed)
        for changes_roles in (False, True):
            pair.unmount()
            overwrite(pair.home / "database", 30 * MIB, b"behind the mount %d" % changes_roles)
            overwrite(pair.home / "photo-1", 0, b"behind the mount %d" % changes_roles)
            pair.change_roles() if changes_roles else pair.start_sender()
            overwrite(pair.home / "database", 0, b"through the mount")
            assert pair.catch_up() < 140
            pair.make_old()

        # The folder was in use before the sender noticed that its mount was gone.
        with open(pair.home / "photo-2"):
            run("umount", "--lazy", pair.home)
            overwrite(pair.home / "database", 40 * MIB, b"beside the mount")
        assert pair.sender.process.wait(60) == 0
        pair.start_sender()
        pair.catch_up()


def test_a_record_that_may_be_incomplete_is_not_used(base: Path, seed: int) -> None:
    def other_sender(pair: Machines) -> None:
        pair.sender.kill()
        pair.remove_mount()
        pair.sender.start()
        overwrite(pair.home / "database", 30 * MIB, b"unrecorded", flushes=True)
        pair.unmount()

    def older_image(pair: Machines) -> None:
        overwrite(pair.home / "database", 0, b"in the image", flushes=True)
        run("fsfreeze", "--freeze", pair.home_disk.path)
        run("cp", "--sparse=always", pair.home_disk.image, pair.base / "older.img")
        run("fsfreeze", "--unfreeze", pair.home_disk.path)
        overwrite(pair.home / "database", 30 * MIB, b"not in the image", flushes=True)
        pair.cut_home()
        pair.home_disk.unmount()
        until("the disk is free", lambda: not run("losetup", "-j", pair.home_disk.image))
        (pair.base / "older.img").replace(pair.home_disk.image)
        pair.home_disk.mount()

    def damaged_record(pair: Machines) -> None:
        pair.leave_standby()
        overwrite(pair.home / "database", 30 * MIB, b"its record is damaged", flushes=True)
        pair.cut_home()
        overwrite(pair.log, pair.log.stat().st_size - 30, b"damage")

    with Machines(base) as pair:
        fill(pair, seed)
        for fault in (other_sender, older_image, damaged_record):
            fault(pair)
            pair.start_sender()
            assert pair.catch_up() > 190, fault.__name__
            pair.make_old()


def test_random_changes_and_returns_leave_no_difference(base: Path, seed: int) -> None:
    dice = random.Random(seed)

    def change(pair: Machines) -> None:
        operate(dice.getrandbits(30), dice.choice([20, 300]), pair.home / "shared")
        for _ in range(dice.randrange(4)):
            overwrite(pair.home / "database", dice.randrange(29 * MIB), dice.randbytes(dice.randrange(MIB)), flushes=dice.random() < 0.3)

    for kinds in (("ext4", "ext4"), ("xfs", "ext4")):
        with Machines(base, period_ms=200, kinds=kinds) as pair:
            (pair.home / "database").write_bytes(dice.randbytes(30 * MIB))
            operate(seed, 1000, pair.home / "shared")
            pair.assert_mirrored()
            for _ in range(int(os.environ.get("RETURNS") or 4)):
                change(pair)
                if dice.random() < 0.5:
                    pair.leave_standby()
                    change(pair)
                for _ in range(dice.choice([1, 1, 2])):
                    if dice.random() < 0.3:
                        pair.unmount()
                    else:
                        program = start_operations(dice.getrandbits(30), 100_000, pair.home / "shared")
                        # This chooses the moment of the cut, and waits for nothing.
                        time.sleep(dice.uniform(0.1, 0.8))
                        program.kill()
                        pair.sender.kill()
                        program.wait(60)
                        pair.cut_home(dice.choice([KEEP_METADATA, KEEP_NOTHING]))
                    pair.change_roles() if dice.random() < 0.3 and pair.open()["Status"]["IsComplete"] else pair.start_sender()
                    change(pair)
                program = start_operations(dice.getrandbits(30), dice.choice([1, 300]), pair.home / "shared")
                pair.connect()
                assert program.wait(300) == 0
                pair.assert_mirrored()
            log = pair.sender.log.read_text()
            assert "Comparing the changed" in log, log
