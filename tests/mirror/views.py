"""Reads points of the history while their tree changes."""

import concurrent.futures
import contextlib
import errno
import os
import random
import shutil
import subprocess
import threading
from collections.abc import Callable, Iterator
from pathlib import Path

from model import count_links, fail_over, operate, start_operations
from pair import KEEP_METADATA, KEEP_NOTHING, MIRROR, Pair, Tree, assert_equal, describe, run, until

MIB = 1 << 20


def apply_journal(pair: Pair) -> None:
    pair.sync()
    with pair.held():
        pass


@contextlib.contextmanager
def repeating(work: Callable[[], object]) -> Iterator[list[object]]:
    """Repeats work in the background, and collects its results."""

    def repeat() -> None:
        while not ended.is_set():
            results.append(work())

    results: list[object] = []
    ended = threading.Event()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        repeated = pool.submit(repeat)
        try:
            yield results
        finally:
            ended.set()
        repeated.result()


def drop_kernel_caches(folder: Path) -> None:
    """A remount makes the kernel forget the names and pages of a file system that are not in use."""
    run("mount", "--internal-only", "--options-mode", "ignore", "-o", "remount,ro", folder.parent)


def free_bytes(folder: Path) -> int:
    run("sync", "-f", folder)
    return shutil.disk_usage(folder).free


def bytes_read(process: subprocess.Popen[bytes]) -> int:
    return int(Path(f"/proc/{process.pid}/io").read_text().split()[1])


def failure_of(pair: Pair, point: int, name: str) -> str:
    try:
        with pair.view(point) as folder:
            (folder / name).read_bytes()
    except AssertionError as refusal:
        return str(refusal)
    return ""


def test_a_view_stays_the_same_while_batches_and_merges_continue(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base) as pair:
        operate(dice.getrandbits(30), 1500, pair.home / "shared")
        pair.sync()
        older, older_tree = pair.add_point()
        operate(dice.getrandbits(30), 500, pair.home / "shared")
        pair.sync()
        expected = describe(pair.home)
        with pair.view() as folder:
            programs = [start_operations(dice.getrandbits(30), 4000, pair.home / "shared") for _ in range(2)]
            with repeating(lambda: pair.open(Keep={"UpTo": pair.add_point()[0], "Points": [older]})) as rounds:
                while any(program.poll() is None for program in programs):
                    drop_kernel_caches(folder)
                    assert_equal("the present state has changed", expected, describe(folder))
                    assert_equal("the older point has changed", older_tree, pair.read_point(older))
            assert [program.wait() for program in programs] == [0, 0] and rounds
            pair.assert_mirrored()
            drop_kernel_caches(folder)
            assert_equal("the present state has changed", expected, describe(folder))
        until("the view's point is deleted", lambda: pair.open()["Points"] == [older])
        assert_equal("the older point has changed", older_tree, pair.read_point(older))


def test_one_file_costs_neither_space_nor_other_reads(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base, size="800M") as pair:
        (pair.home / "photos").write_bytes(dice.randbytes(200 * MIB))
        (pair.home / "table").write_bytes(dice.randbytes(40 * MIB))
        (pair.home / "note").write_text("hello")
        pair.sync()
        point, _ = pair.add_point()
        for name, content in (("table", dice.randbytes(40 * MIB)), ("note", b"other")):
            with open(pair.home / name, "r+b") as file:
                file.write(content)
        apply_journal(pair)
        free, read = free_bytes(pair.tree), bytes_read(pair.receiver.process)
        with pair.view(point) as folder:
            assert (folder / "note").read_text() == "hello"
            assert free - free_bytes(pair.tree) < MIB
        # Without a native build, the process also reads its own code.
        assert bytes_read(pair.receiver.process) - read < 8 * MIB


def test_programs_can_tell_changes_holes_and_links(base: Path, _: int) -> None:
    def write(offset: int, content: bytes) -> None:
        before = (pair.home / "sparse").stat()
        with open(pair.home / "sparse", "r+b") as file:
            os.pwrite(file.fileno(), content, offset)
        os.utime(pair.home / "sparse", ns=(before.st_atime_ns, before.st_mtime_ns))

    def identity(file: Path) -> tuple[int, ...]:
        return (status := file.stat()).st_dev, status.st_ino, status.st_ctime_ns

    with Pair(base) as pair:
        run("truncate", "-s", "1G", pair.home / "sparse")
        write(100 * MIB, b"old")
        for name in ("same", "first"):
            (pair.home / name).write_text(name)
        (pair.home / "second").hardlink_to(pair.home / "first")
        pair.sync()
        with pair.view() as earlier:
            run("fallocate", "--punch-hole", "-o", 100 * MIB, "-l", 4096, pair.home / "sparse")
            write(500 * MIB, b"new")
            (pair.home / "second").unlink()
            apply_journal(pair)
            with pair.view() as later:
                assert identity(earlier / "same") == identity(later / "same")
                assert identity(earlier / "sparse") != identity(later / "sparse")
            run("cp", "-a", earlier, copy := pair.standby_disk.path / "copy")
            assert (copy / "first").samefile(copy / "second")
            assert (copy / "sparse").stat().st_blocks * 512 < MIB and (copy / "sparse").stat().st_size == 1024 * MIB
            with open(copy / "sparse", "rb") as file:
                assert (os.pread(file.fileno(), 3, 100 * MIB), os.pread(file.fileno(), 3, 500 * MIB)) == (b"old", bytes(3))
            assert subprocess.run(["touch", earlier / "new"], capture_output=True, check=False).returncode != 0
            assert subprocess.run(["cat", earlier / "same"], user=65534, capture_output=True, check=False).returncode != 0


def test_a_damaged_block_is_never_returned(base: Path, seed: int) -> None:
    with Pair(base) as pair:
        old = random.Random(seed).randbytes(MIB)
        (pair.home / "table").write_bytes(old)
        pair.sync()
        point, _ = pair.add_point()
        with open(pair.home / "table", "r+b") as file:
            file.write(bytes(MIB))
        apply_journal(pair)
        with open(f"{pair.tree}.mirror/history/{point}/blocks", "r+b") as blocks:
            os.pwrite(blocks.fileno(), bytes([old[500_000] ^ 1]), 500_000)
        assert "damaged" in failure_of(pair, point, "table")


def test_a_view_gives_way_last_and_before_the_standby_falls_behind(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base, standby_size="600M") as pair:
        (pair.home / "photos").write_bytes(dice.randbytes(100 * MIB))
        pair.sync()
        unpinned, _ = pair.add_point()
        reserve = shutil.disk_usage(pair.tree).total // 20
        try:
            with pair.view() as folder:
                (pair.home / "photos").unlink()
                apply_journal(pair)
                with pair.held() as call:
                    call("Purge")
                run("fallocate", "-l", free_bytes(pair.tree) - reserve * 17 // 10, pair.standby_disk.path / "other")
                until("the other point gives way", lambda: unpinned not in pair.open()["Points"])
                assert len((folder / "photos").read_bytes()) == 100 * MIB
                run("fallocate", "-l", free_bytes(pair.tree) - reserve * 11 // 10, pair.standby_disk.path / "more")
                until("the view's space is free", lambda: free_bytes(pair.tree) > 100 * MIB)
        except AssertionError as failure:
            assert "no space for the changes" in str(failure), failure
        else:
            raise AssertionError("the view has not failed")
        assert pair.is_in_sync()


def test_the_history_survives_failovers_while_programs_change_the_promoted_tree(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base) as pair:
        (pair.home / "photos").write_bytes(dice.randbytes(150 * MIB))
        # Each of the two trees has a history, which batches and senders continue in turn.
        histories: dict[Path, dict[int, Tree]] = {pair.home: {}, pair.tree: {}}
        for _ in range(3):
            (large := pair.home / "large").mkdir(exist_ok=True)
            for name in ("overwritten", "truncated", "deleted", "replaced"):
                (large / name).write_bytes(dice.randbytes(3_500_000))
            for name in ("removed", "target", "source"):
                (large / name).mkdir(exist_ok=True)
            points = histories[pair.tree]
            for _ in range(3):
                pair.sync()
                points.update([pair.add_point()])
                operate(dice.getrandbits(30), 500, pair.home / "shared")
            apply_journal(pair)
            links, free = count_links(pair.home), free_bytes(pair.tree)
            fail_over(pair)
            assert count_links(pair.home) == links, "the history has left names of live files"
            programs = [start_operations(dice.getrandbits(30), 1500, pair.home / "shared") for _ in range(2)]
            with open((large := pair.home / "large") / "overwritten", "r+b") as file:
                os.pwrite(file.fileno(), b"new" * 100, (2 << 20) - 100)
            os.truncate(large / "truncated", 1_500_000)
            with open(large / "deleted", "r+b", buffering=0) as file:
                (large / "deleted").unlink()
                file.write(b"written after the removal")
                assert os.fstat(file.fileno()).st_nlink == 0
            (large / "truncated").rename(large / "replaced")
            (large / "removed").rmdir()
            (large / "source").rename(large / "target")
            try:
                large.rmdir()
            except OSError as refusal:
                assert refusal.errno == errno.ENOTEMPTY
            del points[dice.choice(list(points))]
            pair.receiver.call(Action="UseFormer", Tree=str(pair.former), Keep={"UpTo": 1 << 60, "Points": list(points)})
            is_running = True
            while is_running:
                is_running = any(program.poll() is None for program in programs)
                for point, expected in points.items():
                    assert_equal(f"point {point} differs", expected, pair.read_point(point))
            assert [program.wait() for program in programs] == [0, 0]
            assert free - free_bytes(pair.home_disk.path) < 100 * MIB, "the photos are stored twice"

        pair.unmount()
        pair.sender.start(more=[f"{pair.former}.mirror"])
        operate(dice.getrandbits(30), 500, pair.home / "shared")
        apply_journal(pair)
        pair.unmount()
        pair.receiver.kill()
        pair.home_disk.cut_power()
        pair.receiver.start()
        for point, expected in (histories[pair.home] | histories[pair.tree]).items():
            assert_equal(f"point {point} differs", expected, pair.read_point(point))


def test_an_open_view_outlives_a_promotion_until_its_history_is_discarded(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base) as pair:
        operate(dice.getrandbits(30), 500, pair.home / "shared")
        (pair.home / "large").write_bytes(content := dice.randbytes(8 * MIB))
        pair.sync()
        point, expected = pair.add_point()
        with pair.receiver.connect() as call:
            folder = Path(call(Action="View", Tree=str(pair.tree), Point=point)["Folder"])
            with open(folder / "large", "rb", buffering=0) as reader:
                assert reader.read(100) == content[:100]
                fail_over(pair)
                (pair.home / "large").write_bytes(b"overwritten")
                operate(dice.getrandbits(30), 500, pair.home / "shared")
                assert reader.readall() == content[100:]
            assert_equal("the point differs", expected, describe(folder))
            call(Action="CheckView")
            pair.former.parent.rename(pair.home_disk.path / "discarded")
            try:
                call(Action="CheckView")
            except AssertionError as refusal:
                assert "no longer exists" in str(refusal)
            else:
                raise AssertionError("the view of a discarded history is still served")


def test_a_failover_keeps_a_deleted_file_for_each_point_that_has_one_of_its_names(base: Path, _: int) -> None:
    names, points = ("first", "second", "third"), {}
    with Pair(base) as pair:
        (pair.home / names[0]).write_text("content")
        for name in names[1:]:
            os.link(pair.home / names[0], pair.home / name)
        for name in names:
            pair.sync()
            points.update([pair.add_point()])
            (pair.home / name).unlink()
        apply_journal(pair)
        fail_over(pair)
        while points:
            pair.receiver.call(Action="UseFormer", Tree=str(pair.former), Keep={"UpTo": 1 << 60, "Points": list(points)})
            for point, expected in points.items():
                assert_equal(f"point {point} differs", expected, pair.read_point(point))
            del points[min(points)]


def test_the_history_survives_power_cuts_while_programs_change_the_promoted_tree(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base) as pair:
        for number in range(6):
            (pair.home / f"table-{number}").write_bytes(dice.randbytes(3 * MIB))
            (pair.home / f"uploads-{number}").mkdir()
            for name in range(30):
                (pair.home / f"uploads-{number}/{name}").write_bytes(dice.randbytes(100))
        operate(dice.getrandbits(30), 500, pair.home / "shared")
        pair.sync()
        point, expected = pair.add_point()
        fail_over(pair)
        for number, keeps in enumerate([KEEP_NOTHING, KEEP_METADATA] * 3):
            program = start_operations(dice.getrandbits(30), 100_000, pair.home / "shared")
            for name in range(dice.randrange(30)):
                (pair.home / f"uploads-{number}/{name}").unlink()
            with open(pair.home / f"table-{number}", "r+b", buffering=0) as file:
                for offset in [*range(0, MIB, 50_000), *dice.sample(range(3 * MIB), 5)]:
                    os.pwrite(file.fileno(), dice.randbytes(50_000), offset)
                os.fsync(file.fileno())
            program.kill()
            pair.sender.kill()
            program.wait()
            pair.remove_mount()
            pair.receiver.kill()
            pair.home_disk.cut_power(keeps)
            pair.receiver.start()
            assert_equal("the point differs after a power cut", expected, pair.read_point(point))
            pair.sender.start(more=[f"{pair.former}.mirror"])

        operate(dice.getrandbits(30), 200, pair.home / "shared")
        pair.sync()
        fail_over(pair)
        apply_journal(pair)
        assert_equal("the point differs in the next standby", expected, pair.read_point(point))


def test_setting_the_present_owner_or_mode_flushes_nothing_after_a_failover(base: Path, _: int) -> None:
    """The entry scripts of many images do that with all files, and the service is down meanwhile."""
    with Pair(base) as pair:
        run("sh", "-ec", "for n in $(seq 50); do mkdir -p data/$n; echo >data/$n/file; done; chown -R 999:999 data; chmod -R 750 data", cwd=pair.home)
        pair.sync()
        point, before = pair.add_point()
        fail_over(pair)
        log = Path(f"{pair.former}.mirror/history/{point}/log")
        size = log.stat().st_size
        run("sh", "-ec", "chown -R 999 data; chgrp -R 999 data; chown -R 999:999 data; chmod -R 750 data", cwd=pair.home)
        assert log.stat().st_size == size
        run("sh", "-ec", "chown -R 999:998 data/1; chown -R 998:999 data/2; chmod -R 700 data/3", cwd=pair.home)
        assert run("stat", "-c", "%u:%g:%a", "1/file", "2/file", "3/file", cwd=pair.home / "data").split() == ["999:998:750", "998:999:750", "999:999:700"]
        assert_equal("the point", before, pair.read_point(point))


def test_a_history_whose_log_may_lack_changes_is_never_read(base: Path, _: int) -> None:
    """A sender of release 0.9 leaves such a log when it crashes."""
    with Pair(base) as pair:
        (pair.home / "note").write_text("old")
        pair.sync()
        point, _ = pair.add_point()
        fail_over(pair)
        pair.sender.kill()
        pair.remove_mount()
        os.truncate(f"{pair.former}.mirror/history/{point}/log", 0)
        (pair.home / "note").write_text("new")
        assert "interrupted" in failure_of(pair, point, "note")
        pair.sender.start(more=[f"{pair.former}.mirror"])
        assert "interrupted" in failure_of(pair, point, "note")
        fail_over(pair)
        assert pair.open()["Points"] == []


def test_the_history_of_a_promoted_tree_gives_way_to_the_service(base: Path, seed: int) -> None:
    dice = random.Random(seed)
    with Pair(base, size="1G", standby_size="400M") as pair:
        (pair.home / "table").write_bytes(dice.randbytes(200 * MIB))
        apply_journal(pair)
        point, _ = pair.add_point()
        fail_over(pair)
        with open(pair.home / "table", "r+b") as file:
            file.write(new := dice.randbytes(200 * MIB))
        assert (pair.home / "table").read_bytes() == new
        until("the history's space is free", lambda: free_bytes(pair.home_disk.path) > 100 * MIB)
        assert not os.path.exists(f"{pair.former}.mirror/history/{point}")


def test_a_patch_leads_to_its_point_also_after_interruptions(base: Path, seed: int) -> None:
    def write_patch(work: str, tree: Path, later: int, point: int) -> None:
        with patch.open("wb") as output:
            subprocess.run([MIRROR, "mirror-process", "write-patch", work, tree, str(later), str(point), "marker"], stdout=output, check=True)

    def changes_so_far() -> int:
        return int(Path(f"/proc/{pair.sender.process.pid}/io").read_text().split()[7])

    dice = random.Random(seed)
    with Pair(base) as pair:
        patch = pair.base / "patch"
        apply = [MIRROR, "mirror-process", "apply-patch", str(pair.home), str(patch)]
        (pair.home / "photos").write_bytes(dice.randbytes(50 * MIB))
        points = []
        for _ in range(4):
            operate(dice.getrandbits(30), 1000, pair.home / "shared")
            with open(pair.home / "photos", "r+b") as file:
                os.pwrite(file.fileno(), dice.randbytes(5000), dice.randrange(49 * MIB))
            pair.sync()
            points.append(pair.add_point())

        for point, expected in (points[1], points[3], points[0]):
            pair.sync()
            write_patch(f"{pair.tree}.mirror", pair.tree, pair.add_point()[0], point)
            assert patch.stat().st_size < 25 * MIB, "the patch has the photos"
            for _ in range(3):
                limit = changes_so_far() + dice.randrange(1, 600)
                with subprocess.Popen(apply) as interrupted:
                    while interrupted.poll() is None and changes_so_far() < limit:
                        pass
                    interrupted.kill()
            run(*apply)
            assert_equal("the restored data differs", expected, describe(pair.home))
            pair.assert_mirrored()

        fail_over(pair)
        operate(dice.getrandbits(30), 1000, pair.home / "shared")
        write_patch(f"{pair.former}.mirror", pair.home, 0, points[2][0])
        apply[3], before = str(pair.home), describe(pair.home)
        whole = patch.read_bytes()
        patch.write_bytes(whole[:-17])
        assert subprocess.run(apply, capture_output=True, check=False).returncode == 1
        assert_equal("an incomplete patch was applied", before, describe(pair.home))
        patch.write_bytes(whole)
        run(*apply)
        assert_equal("the restored data differs after a failover", points[2][1], describe(pair.home))
