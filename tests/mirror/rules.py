"""One test for each rule of src/pryvd/Mirror/DESIGN.md that random operations do not reach."""

import contextlib
import ctypes
import ctypes.util
import itertools
import mmap
import os
import random
import select
import shutil
import signal
import socket
import ssl
import struct
import subprocess
import sys
import time
from pathlib import Path

from model import cut_standby, overflow_queue, restart_receiver
from pair import PORT, Pair, Tree, describe, loopback_bytes, run, until
from returns import Machines

EXT4_MAX_LINKS = 65_000
FLUSHES = {
    "fsync": "os.write(file, b'new'); os.fsync(file)",
    "fdatasync": "os.write(file, b'new'); os.fdatasync(file)",
    "O_SYNC": "os.write(os.open(path, os.O_RDWR | os.O_SYNC), b'new')",
    "O_DIRECT": "page = mmap.mmap(-1, 4096); page[:3] = b'new'; os.write(os.open(path, 2 | os.O_DSYNC | os.O_DIRECT), page)",
    "msync": "page = mmap.mmap(file, 3); page[:] = b'new'; page.flush()",
    "close": "os.write(file, b'new'); os.close(file)",
}


def prepare_writer(pair: Pair, kind: str) -> subprocess.Popen[bytes]:
    """Starts a program that writes when its input ends, and then prints a line."""
    (pair.home / kind).write_bytes(b"old")
    setup = "import mmap, os, sys; path = sys.argv[1]; file = os.open(path, os.O_RDWR); print(); sys.stdin.read()"
    command = [sys.executable, "-Suc", f"{setup}; {FLUSHES[kind]}; print()", str(pair.home / kind)]
    writer = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
    writer.stdout.readline()
    return writer


def assert_blocked(pair: Pair, writers: list[subprocess.Popen[bytes]]) -> None:
    for writer in writers:
        writer.stdin.close()
    assert not until("the sender asks to continue alone", lambda: pair.configure()["Request"])["InSync"]
    assert not select.select([writer.stdout for writer in writers], [], [], 0)[0], "a write was confirmed without the standby"


def test_flushes_wait_until_the_cluster_records_that_the_standby_is_behind(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        writers = [prepare_writer(pair, kind) for kind in FLUSHES]
        pair.sync()
        pair.has_leader = False
        pair.receiver.process.send_signal(signal.SIGSTOP)
        # The other threads keep acknowledging until the one that takes the signal has run.
        os.waitid(os.P_PID, pair.receiver.process.pid, os.WSTOPPED)
        assert_blocked(pair, writers)
        pair.has_leader = True
        assert [writer.wait(30) for writer in writers] == [0] * len(writers) and not pair.record["InSync"]
        pair.receiver.process.send_signal(signal.SIGCONT)
        pair.assert_mirrored()


def test_each_kind_of_flush_survives_the_standbys_power_cut(base: Path, _: int) -> None:
    with Pair(base) as pair:
        for kind in FLUSHES.keys() - {"close"}:
            pair.has_leader = True
            pair.sync()
            writer = prepare_writer(pair, kind)
            pair.sync()
            pair.has_leader = False
            writer.communicate(timeout=60)
            cut_standby(pair)
            assert pair.promote()["IsComplete"] and (pair.tree / kind).exists(), kind
            assert (pair.tree / kind).read_bytes()[:3] == b"new", kind


def test_a_flush_of_any_changed_file_survives_the_homes_power_cut(base: Path, _: int) -> None:
    """The sender skips the flush of a file that it takes for unchanged."""
    cases = {
        "overwritten": "printf new 1<>file; sync file",
        "forgotten": "printf new 1<>link; rm link; ls; sync file",
        "created": "printf new >other; sync other; mv other file; sync .",
        "before the start": "sync file",
    }
    for case, script in cases.items():
        with Pair(base) as pair:
            pair.unmount()
            run("sh", "-ec", "printf old >file; ln file link; sync -f .", cwd=pair.home)
            if case == "before the start":
                run("sh", "-ec", "printf new 1<>file", cwd=pair.home)
            pair.sender.start()
            pair.sync()
            run("sh", "-ec", script, cwd=pair.home)
            pair.sender.kill()
            pair.remove_mount()
            pair.home_disk.cut_power()
            assert (pair.home / "file").read_text() == "new", case


def test_a_promotion_fences_the_sender_and_waiting_programs_can_be_killed(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        writers = [prepare_writer(pair, kind) for kind in FLUSHES]
        pair.sync()
        pair.has_leader = False
        pair.promote()
        assert_blocked(pair, writers)
        for writer in writers:
            writer.kill()
            writer.wait(30)
        assert {path.read_bytes() for path in pair.tree.iterdir()} == {b"old"}


def test_a_catch_up_sends_and_reads_only_the_changes(base: Path, seed: int) -> None:
    with Machines(base) as pair:
        pair.sync()
        (pair.home / "data").write_bytes(random.Random(seed).randbytes(50 << 20))
        for name in "ab":
            (pair.home / name).mkdir()
            (pair.home / name / "file").write_text(name)
        pair.make_old()
        overflow_queue(pair)
        for old, new in ("ac", "ba", "cb"):
            (pair.home / old).rename(pair.home / new)
        counters = Path(f"/proc/{pair.sender.process.pid}/io")
        read = int(counters.read_text().split()[1])
        pair.sync()
        assert int(counters.read_text().split()[1]) - read < 10 << 20
        pair.assert_mirrored()

        pair.disconnect()
        with open(pair.home / "data", "r+b") as file:
            file.write(b"changed")
        sent = loopback_bytes()
        pair.assert_mirrored()
        assert loopback_bytes() - sent < 1 << 20


def write_asynchronously(file: Path, seed: int, *options: str) -> None:
    fixed = "--name=writes --ioengine=libaio --direct=1 --iodepth=16 --rw=randwrite --refill_buffers"
    run("fio", *fixed.split(), f"--filename={file}", f"--randseed={seed}", *options)


def test_direct_writes_run_in_parallel_unless_they_overlap(base: Path, seed: int) -> None:
    with Pair(base) as pair:
        file, trace = pair.home / "pages", pair.base / "trace"
        file.write_bytes(bytes(1 << 20))
        pair.unmount()
        # Every second write of a thread returns late, so that later writes can overtake it.
        pair.sender.start(f"strace -fo {trace} --seccomp-bpf -e trace=pwrite64 -e inject=pwrite64:delay_enter=5000:delay_exit=20000:when=1+2".split())
        pair.sync()
        write_asynchronously(file, seed, "--bs=16k")
        assert "<unfinished ...>" in trace.read_text(), "no write began before another one had ended"
        for number in range(5):
            write_asynchronously(file, seed + number, "--size=128k", "--io_size=512k", "--bsrange=4k-32k", "--norandommap")
            pair.assert_mirrored()


def test_a_status_that_is_read_during_an_asynchronous_write_does_not_stay_cached(base: Path, _: int) -> None:
    aio, context, event = ctypes.CDLL(ctypes.util.find_library("aio")), ctypes.c_void_p(), ctypes.create_string_buffer(32)
    with Pair(base) as pair, mmap.mmap(-1, 4096) as page:
        (pair.home / "pages").write_bytes(bytes(1 << 20))
        pair.unmount()
        pair.sender.start("strace -fo /dev/null --seccomp-bpf -e trace=pwrite64 -e inject=pwrite64:delay_enter=200000".split())
        pair.sync()
        with open(os.open(pair.home / "pages", os.O_RDWR | os.O_DIRECT), "rb", 0) as file:
            # A struct iocb with the command IOCB_CMD_PWRITE.
            request = struct.pack("=16xHxxIQQ24x", 1, file.fileno(), ctypes.addressof(ctypes.c_char.from_buffer(page)), len(page))
            assert aio.io_setup(1, ctypes.byref(context)) == 0
            assert aio.io_submit(context, 1, ctypes.byref(ctypes.c_char_p(request))) == 1
            os.fstat(file.fileno())
            assert aio.io_getevents(context, 1, 1, event, None) == 1
            aio.io_destroy(context)
        pair.assert_mirrored()


def test_a_write_reaches_a_hard_link_that_was_never_looked_up(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sender.kill()
        pair.remove_mount()
        (pair.home / "a").write_text("old")
        os.link(pair.home / "a", pair.home / "b")
        pair.sender.start()
        pair.sync()
        with open(pair.home / "a", "r+") as file:
            (pair.home / "a").unlink()
            file.write("new")
        pair.assert_mirrored()


def test_a_listing_is_complete_while_an_older_one_is_open(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        names = [f"{number:060}" for number in range(2000)]
        for name in names:
            os.mknod(pair.home / name)
        with os.scandir(pair.home) as older:
            assert len(list(itertools.islice(older, 1500))) == 1500
            for number in range(100):
                (pair.home / names[number]).rename(pair.home / f"renamed-{number}")
                names[number] = f"renamed-{number}"
            with os.scandir(pair.home) as newer:
                first = next(newer)
                list(older)
                assert sorted(entry.name for entry in (first, *newer)) == sorted(names)


def test_many_files_need_few_descriptors(base: Path, _: int) -> None:
    with Pair(base) as pair, open(pair.home_disk.path / "names", "w+") as names:
        pair.sync()
        with open(pair.home / "deleted", "w+b", buffering=0) as deleted:
            (pair.home / "deleted").unlink()
            names.write("\n".join(map(str, range(3000))))
            names.seek(0)
            run("xargs", "touch", stdin=names, cwd=pair.home)
            deleted.write(b"still open")
        assert len(os.listdir(pair.home)) == 3000 and len(os.listdir(f"/proc/{pair.sender.process.pid}/fd")) < 1500
        pair.assert_mirrored()


def test_executables_sockets_inotify_holes_and_mapped_pages_work(base: Path, _: int) -> None:
    with Pair(base) as pair, socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
        pair.sync()
        libc = ctypes.CDLL(None)
        with open(libc.inotify_init(), "rb", buffering=0) as events:
            libc.inotify_add_watch(events.fileno(), bytes(pair.home), 0x100)
            assert run(shutil.copy("/bin/echo", pair.home), "hello") == "hello\n"
            assert b"echo" in events.read(1000)
        server.bind(str(pair.home / "socket"))
        server.listen()
        client.connect(str(pair.home / "socket"))
        assert os.statvfs(pair.home).f_blocks == os.statvfs(pair.home_disk.path).f_blocks

        def has_page() -> bool:
            with pair.held(), open(pair.tree / "sparse", "rb") as copy:
                return copy.read(3) == b"new"

        run("truncate", "-s", "1T", pair.home / "sparse")
        pair.sync()
        with open(pair.home / "sparse", "r+b") as file, mmap.mmap(file.fileno(), 3) as page:
            page[:] = b"new"
            until("the mapped page arrives before the kernel's own writeback", has_page, seconds=20)


def test_a_full_standby_falls_behind_and_can_still_be_promoted(base: Path, seed: int) -> None:
    with Pair(base, standby_size="100M") as pair:
        pair.sync()
        (pair.home / "small").write_text("kept")
        (pair.home / "large").write_bytes(random.Random(seed).randbytes(1 << 20) * 150)
        until("the standby names the cause", lambda: pair.open()["Status"]["IsFull"])
        until("the sender names it too", lambda: "almost full" in pair.configure()["Error"])
        assert not pair.record["InSync"] and pair.promote()["IsComplete"]
        assert (pair.tree / "small").read_text() == "kept"


def test_a_standby_whose_batch_fails_leaves_sync_until_a_batch_succeeds(base: Path, _: int) -> None:
    with Pair(base) as pair:
        (pair.home / "file").write_text("old")
        pair.assert_mirrored()
        run("chattr", "+i", pair.tree / "file")
        (pair.home / "file").write_text("new")
        (pair.home / "staged").touch()
        pair.sync()
        with contextlib.suppress(AssertionError), pair.held():
            pass
        until("the idle sender leaves sync", lambda: not pair.record["InSync"], seconds=20)
        assert pair.record["IsIntact"]
        record, staging = pair.record, Path(f"{pair.tree}.mirror/staging")
        failed = staging.stat().st_mtime
        until("the batch is tried again", lambda: staging.stat().st_mtime > failed + 3, seconds=60)
        assert pair.record == record
        assert "not permitted" in pair.open()["Status"]["Error"] and "not permitted" in pair.configure()["Error"]
        run("chattr", "-i", pair.tree / "file")
        until("the standby recovers", lambda: not pair.open()["Status"]["Error"])
        pair.assert_mirrored()


def test_a_damaged_history_does_not_block_a_promotion(base: Path, _: int) -> None:
    with Pair(base) as pair:
        (pair.home / "file").write_text("old")
        pair.sync()
        point, _tree = pair.add_point()
        Path(f"{pair.tree}.mirror/history/{point}/index").write_bytes(bytes(100))
        (pair.home / "file").write_text("new")
        pair.sync()
        assert pair.promote()["Stream"] == pair.record["Stream"] and (pair.tree / "file").read_text() == "new"


def test_the_history_gives_way_when_inodes_are_short(base: Path, _: int) -> None:
    with Pair(base, standby_size="600M") as pair:
        for number in range(os.statvfs(pair.standby_disk.path).f_favail - 2000):
            os.mknod(pair.standby_disk.path / str(number))
        for turn in range(6):
            for path in list(pair.home.iterdir()):
                path.unlink()
            for number in range(500):
                os.mknod(pair.home / f"{turn}-{number}")
            pair.assert_mirrored()
            pair.add_point()
        assert not pair.open()["Status"]["Error"]


def test_a_file_with_as_many_names_as_the_disk_allows_is_mirrored(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        (pair.home / "0").write_text("old")
        for number in range(1, EXT4_MAX_LINKS):
            os.link(pair.home / "0", pair.home / str(number))
        for change in ("true", "echo changed >>1", "mv 2 moved", "echo changed >>3; rm 3", "ln 4 3"):
            run("sh", "-ec", change, cwd=pair.home)
            pair.sync()
            with pair.held() as call:
                call("AddPoint")
                assert set(os.listdir(pair.tree)) == set(os.listdir(pair.home)), change
                assert (pair.tree / "0").read_text() == (pair.home / "0").read_text(), change


def test_a_standby_that_was_modified_is_repaired(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        (pair.home / "file").write_text("old")
        pair.assert_mirrored()
        outside = pair.base / "outside"
        outside.write_text("outside")
        (pair.tree / "file").unlink()
        (pair.tree / "file").symlink_to(outside)
        (pair.home / "file").write_text("new")
        pair.sync()
        assert pair.promote()["Stream"] == 0 and outside.read_text() == "outside"
        pair.receiver.log.write_text("")
        pair.assert_mirrored()


def test_a_scrub_finds_and_repairs_differences(base: Path, seed: int) -> None:
    with Pair(base) as pair:
        (pair.home / "file").write_bytes(random.Random(seed).randbytes(3 << 20))
        for damage in ("echo damaged | dd of=file bs=1 seek=2500000 conv=notrunc", "rm file", "touch other", "chown 5 file"):
            pair.assert_mirrored()
            run("sh", "-ec", damage, cwd=pair.tree)
            assert pair.scrub() > 0, damage
            until("the standby is compared", lambda: pair.open()["Status"]["StandbyId"])
        assert pair.scrub() == 0


def change_behind_the_mount(pair: Pair, path: Path, content: bytes, keeps_time: bool = True) -> None:
    """Changes a file as a faulty disk or a power cut does, and starts a new sender."""
    pair.assert_mirrored()
    pair.unmount()
    status = path.stat()
    path.write_bytes(content)
    if keeps_time:
        os.utime(path, ns=(status.st_atime_ns, status.st_mtime_ns))
    pair.sender.start()
    pair.assert_mirrored()


def test_a_difference_that_no_write_explains_pins_the_standbys_state(base: Path, _: int) -> None:
    def take_pinned() -> Tree | None:
        if not (diverged := pair.open()["Diverged"]):
            return None
        newest, _tree = pair.add_point()
        pair.open(Keep={"UpTo": newest, "Points": []})
        until("the other points are deleted", lambda: pair.open()["Points"] == [diverged["Point"]])
        restart_receiver(pair)
        assert pair.open()["Diverged"] == diverged
        tree = pair.read_point(diverged["Point"])
        with pair.held() as call:
            call("Unpin")
        return tree

    def set_clock(ahead_seconds: int) -> None:
        pair.clock_offset_ms = int((time.time() - time.monotonic() + ahead_seconds) * 1000)
        now = pair.open()["Status"]["LatestMs"]
        pair.sync()
        until("the standby has the time", lambda: pair.open()["Status"]["TimeMs"] >= now)

    with Pair(base) as pair:
        file = pair.home / "file"
        file.write_bytes(b"first")
        set_clock(ahead_seconds=0)
        change_behind_the_mount(pair, file, b"lost1")
        assert not take_pinned(), "a power cut explains that a recent write is lost"
        good = describe(pair.home)
        change_behind_the_mount(pair, file, b"lost0")
        assert take_pinned() == good, "no write changes a single bit"
        set_clock(ahead_seconds=3600)
        change_behind_the_mount(pair, file, b"later", keeps_time=False)
        assert not take_pinned(), "the file was written"
        good = describe(pair.home)
        change_behind_the_mount(pair, file, bytes(5))
        assert take_pinned() == good, "the last write was long ago"

        pair.assert_mirrored()
        (pair.tree / "file").write_bytes(b"right")
        good = describe(pair.tree)
        assert pair.scrub() > 0
        until("the standby is compared", lambda: pair.open()["Status"]["StandbyId"])
        pair.assert_mirrored()
        assert take_pinned() == good, "a scrub found the difference"


def test_a_distant_standby_is_streamed_to_but_never_in_sync(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.connect(MaxRoundTripMs=0)
        (pair.home / "file").write_text("new")
        written = pair.open()["Status"]["LatestMs"]
        until("the standby has the write", lambda: pair.open()["Status"]["TimeMs"] > written)
        assert not pair.record["InSync"] and pair.promote()["IsComplete"] and (pair.tree / "file").read_text() == "new"


def test_only_the_standbys_key_opens_the_link(base: Path, _: int) -> None:
    def is_welcome(key: str | None) -> bool:
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
        if key:
            (pair.base / "key").write_text(key)
            context.load_cert_chain(pair.base / "key")
        try:
            with context.wrap_socket(socket.create_connection(("127.0.0.1", PORT), 30), server_hostname=name) as link:
                return bool(link.recv(1))
        except (ssl.SSLError, ConnectionError):
            return False

    with Pair(base) as pair:
        own, other = pair.open()["Key"], pair.receiver.call(Action="Open", Tree=f"{pair.tree}2")["Key"]
        fingerprint = run("openssl", "x509", "-noout", "-fingerprint", "-sha256", input=own)
        name = "m" + fingerprint.split("=")[1].replace(":", "").lower()[:32]
        assert [is_welcome(key) for key in (None, other, own)] == [False, False, True]
