"""The mount behaves like the disk below it, where random operations do not reach."""

import contextlib
import ctypes
import mmap
import os
import re
import struct
import subprocess
import sys
import threading
import time
from collections.abc import Callable
from pathlib import Path

from model import fail_over
from pair import MIRROR, PRYVD, Pair, run, until
from programs import Missing

USER = {"user": 4000, "group": 4000, "extra_groups": []}
MAX_IDLE_KB = 8_000


def plain_folder(pair: Pair) -> Path:
    (folder := pair.home_disk.path / "plain").mkdir()
    return folder


def test_a_user_has_the_rights_that_the_disk_gives(base: Path, _: int) -> None:
    commands = ["chown '' file", "chgrp 4000 file", "echo >>file", "fallocate -l 9k file", "fallocate -p -l 1 file", "truncate -s 0 file"]

    def results(folder: Path) -> list[object]:
        found: list[object] = []
        file = folder / "file"
        for command in commands:
            for mode in (0o4755, 0o6666, 0o6777, 0o2666):
                for owner in ((0, 0), (0, 4000), (4000, 0)):
                    file.write_text("old")
                    os.chown(file, *owner)
                    file.chmod(mode)
                    code = subprocess.run(["sh", "-c", command], cwd=folder, capture_output=True, check=False, **USER).returncode
                    found.append((command, oct(mode), owner, code, oct(file.stat().st_mode)))
        os.setxattr(file, "trusted.secret", b"")
        os.seteuid(4000)
        try:
            found.append(os.listxattr(file))
        finally:
            os.seteuid(0)
        return [*found, os.listxattr(file)]

    with Pair(base) as pair:
        pair.sync()
        differing = [both for both in zip(results(plain_folder(pair)), results(pair.home)) if both[0] != both[1]]
        assert not differing, differing
        pair.assert_mirrored()


def test_setting_the_present_owner_removes_a_programs_privileges(base: Path, _: int) -> None:
    binds_low_ports = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)
    with Pair(base) as pair:
        pair.sync()
        for folder in (plain_folder(pair), pair.home):
            (capable := folder / "capable").touch()
            os.setxattr(capable, "security.capability", binds_low_ports)
            (folder / "setuid").touch(0o4755)
            run("chown", "0:0", "capable", "setuid", cwd=folder)
            assert not os.listxattr(capable) and not (folder / "setuid").stat().st_mode & 0o4000
        pair.assert_mirrored()


def count_stale_times(path: Path, below: Path, change: Callable[[int], object]) -> int:
    """Another process asks for the attributes between two changes, and sometimes takes in the answer after the second."""
    stale, (asked, ask), (answered, answer) = 0, os.pipe(), os.pipe()
    watch = "import os, sys\nwhile os.read(0, 1):\n    os.stat(sys.argv[1])\n    os.write(1, b'.')"
    watcher = subprocess.Popen([sys.executable, "-c", watch, path], stdin=asked, stdout=answer)
    for number in range(0, 1000, 2):
        change(number)
        os.write(ask, b".")
        change(number + 1)
        os.read(answered, 1)
        shown, real = path.stat(), below.stat()
        stale += (shown.st_mtime_ns, shown.st_ctime_ns) != (real.st_mtime_ns, real.st_ctime_ns)
    for end in (asked, ask, answered, answer):
        os.close(end)
    assert watcher.wait(60) == 0
    return stale


def test_a_stat_that_overlaps_a_change_leaves_no_old_times_in_the_cache(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        (file := pair.home / "file").touch()
        (folder := pair.home / "folder").mkdir()
        (below := pair.base / "below").mkdir()
        run("mount", "--bind", pair.home_disk.path, below)
        with file.open("r+b") as opened:
            changes: dict[str, tuple[Path, Callable[[int], object]]] = {
                "fallocate": (file, lambda _: ctypes.CDLL(None).fallocate(opened.fileno(), 1, ctypes.c_long(0), ctypes.c_long(1))),
                "setxattr": (file, lambda number: os.setxattr(file, "user.number", b"%d" % number)),
                "mkdir": (folder, lambda number: (folder / str(number)).mkdir()),
                "rename": (folder, lambda number: (folder / str(number)).rename(pair.home / str(number))),
                "rmdir": (pair.home, lambda number: (pair.home / str(number)).rmdir()),
            }
            stale = {
                name: count_stale_times(path, below / path.relative_to(pair.home_disk.path), change) for name, (path, change) in changes.items()
            }
        run("umount", below)
        assert not any(stale.values()), f"old times were shown: {stale}"


def test_a_user_leaves_the_blocks_that_are_reserved_for_root(base: Path, _: int) -> None:
    with Pair(base, size="100M", standby_size="1G") as pair:
        pair.sync()
        pair.home.chmod(0o777)
        assert subprocess.run(["dd", "if=/dev/zero", "of=log", "bs=256k"], cwd=pair.home, capture_output=True, check=False, **USER).returncode
        run("dd", "if=/dev/zero", "of=state", "bs=1M", "count=3", "conv=fsync", cwd=pair.home_disk.path)


def test_a_file_keeps_its_time_of_birth_through_failovers(base: Path, _: int) -> None:
    def births() -> list[str]:
        return run("stat", "-c", "%.9W", "copied", "streamed", "folder", "link", cwd=pair.home).split()

    with Pair(base) as pair:
        (pair.home / "copied").write_text("old")
        pair.sync()
        run("sh", "-ec", "echo new >streamed; mkdir folder; ln -s copied link", cwd=pair.home)
        born = births()
        if not float(born[0]):
            raise Missing("FUSE reports the time of birth from Linux 6.6 on")
        assert all(abs(float(seconds) - time.time()) < 600 for seconds in born)
        for _turn in range(2):
            fail_over(pair)
            assert births() == born and not os.listxattr(pair.home / "streamed")


def test_an_overlay_can_have_its_layers_in_the_mount(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        layers = "mount -t overlay layers -o lowerdir=image,upperdir=upper,workdir=work root"
        script = f"mkdir image upper work root; echo text >image/a; {layers}; mv root/a root/b; ls root; umount root"
        assert run("sh", "-ec", script, cwd=pair.home).split() == ["b"] and (pair.home / "upper/a").is_char_device()
        pair.assert_mirrored()


def test_a_failed_rename_leaves_the_same_times_on_both_sides(base: Path, _: int) -> None:
    current_folder, whiteout = -100, 4
    with Pair(base) as pair:
        run("mkdir", "-p", "empty", "full/inner", cwd=pair.home)
        pair.assert_mirrored()
        assert ctypes.CDLL(None).renameat2(current_folder, bytes(pair.home / "empty"), current_folder, bytes(pair.home / "full"), whiteout)
        pair.assert_mirrored()


def test_a_direct_read_ends_at_the_end_of_a_growing_file(base: Path, _: int) -> None:
    with Pair(base) as pair, (pair.home / "log").open("ab") as log, mmap.mmap(-1, 65536) as buffer:
        pair.sync()
        reader = os.open(log.name, os.O_DIRECT)
        with subprocess.Popen(["sh", "-c", "for n in $(seq 10000); do echo one more line; done"], stdout=log) as writer:
            while writer.poll() is None:
                os.preadv(reader, [buffer], os.fstat(reader).st_size // 4096 * 4096)
        os.close(reader)


def test_mapped_writes_wait_until_a_full_disk_has_space(base: Path, _: int) -> None:
    with Pair(base, size="100M", standby_size="1G") as pair:
        pair.sync()
        run("truncate", "-s", "4M", pair.home / "index")
        filler = pair.home_disk.path / "filler"
        subprocess.run(["dd", "if=/dev/zero", f"of={filler}", "bs=64k", "conv=fsync"], capture_output=True, check=False)
        write = "import mmap; file = open('index', 'r+b'); data = mmap.mmap(file.fileno(), 0); data[:] = b'x' * len(data)"
        with subprocess.Popen([sys.executable, "-Sc", write], cwd=pair.home) as writer:
            until("the writeback finds the disk full", lambda: "wait for space" in pair.sender.log.read_text(), seconds=20)
            filler.unlink()
        pair.assert_mirrored()
        pair.unmount()
        assert writer.returncode == 0 and (pair.home / "index").read_bytes() == b"x" * (4 << 20)


def test_a_terminated_sender_unmounts_once_it_is_unused_and_the_standby_has_left_sync(base: Path, _: int) -> None:
    def assert_stays() -> None:
        with contextlib.suppress(subprocess.TimeoutExpired):
            pair.sender.process.wait(2)
        assert os.path.ismount(pair.home) and pair.sender.process.poll() is None

    with Pair(base) as pair:
        (pair.home / "file").write_text("kept")
        (volume := pair.base / "volume").mkdir()
        run("mount", "--bind", pair.home, volume)
        pair.sync()
        pair.sender.process.terminate()
        assert_stays()
        assert pair.is_in_sync(), "a container still uses the mirror"
        pair.has_leader = False
        run("umount", volume)
        assert_stays()
        with open(pair.home / "file"):
            pair.has_leader = True
            assert_stays()
        assert pair.sender.process.wait(30) == 0 and not pair.record["InSync"]
        assert not os.path.ismount(pair.home) and (pair.home / "file").read_text() == "kept"


def private_kb(pair: Pair) -> list[int]:
    statuses = [Path(f"/proc/{end.process.pid}/status").read_text() for end in (pair.sender, pair.receiver)]
    return [int(re.findall(r"RssAnon:\s+(\d+)", status)[0]) for status in statuses]


def test_both_ends_give_their_memory_back_after_a_busy_period(base: Path, _: int) -> None:
    if MIRROR == PRYVD:
        raise Missing("only a native build has the small program")
    with Pair(base) as pair:
        pair.sync()
        writers = [threading.Thread(target=(pair.home / str(number)).write_bytes, args=[os.urandom(10 << 20)]) for number in range(16)]
        for writer in writers:
            writer.start()
        for writer in writers:
            writer.join()
        pair.assert_mirrored()
        try:
            until("both ends are small", lambda: max(private_kb(pair)) <= MAX_IDLE_KB, seconds=60)
        finally:
            print(f"private memory in kB: {private_kb(pair)}")
