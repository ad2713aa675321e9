"""Damages the disks of a mirror. Either the promise holds, or the receiver says that it does not."""

import contextlib
import errno
import os
import random
import re
import struct
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from model import cut_standby, restart_receiver
from pair import Disk, Pair, describe, run, until

MIB = 1 << 20
EXT4_MAX_LINKS = 65_000
FRAME_HEADER = struct.Struct("<QqqI")


def put(path: Path, content: bytes, offset: int = 0) -> None:
    file = os.open(path, os.O_WRONLY | os.O_CREAT)
    os.pwrite(file, content, offset)
    os.fsync(file)
    os.close(file)


def read(path: Path) -> bytes | None:
    """Reads from the disk. Returns None if the file is missing or unreadable."""
    with contextlib.suppress(OSError), open(path, "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return file.read()
    return None


def flip_in_image(path: Path, sample: bytes) -> None:
    """Changes a bit behind the file system, wherever the disk has the sample. Btrfs then fails the read, as for a bad sector."""
    count, offset = 0, 0
    with open(path, "r+b", buffering=0) as image, contextlib.suppress(OSError):
        while True:
            offset = os.lseek(image.fileno(), offset, os.SEEK_DATA)
            for hit in re.finditer(re.escape(sample), os.pread(image.fileno(), MIB + len(sample) - 1, offset)):
                count += os.pwrite(image.fileno(), bytes([sample[0] ^ 1]), offset + hit.start())
            offset += MIB
    assert count, "the sample is not on the disk"


def flip_bit(disk: Disk, sample: bytes) -> None:
    """Also drops the files from the cache, which would hide the damage."""
    run("sync", "-f", disk.path)
    flip_in_image(disk.image, sample)
    for folder, _, names in os.walk(disk.path):
        for name in names:
            with contextlib.suppress(OSError), open(f"{folder}/{name}", "rb") as file:
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def take_damage(pair: Pair) -> dict[str, str]:
    return {damage["Kind"]: damage["Path"] for damage in pair.open(Keep={"UpTo": 0, "Points": []})["Damage"]}


def await_damage(pair: Pair, kind: str) -> str:
    return until(f"{kind} is reported", lambda: take_damage(pair).get(kind))


def promote(pair: Pair) -> tuple[dict[str, Any], dict[str, str]]:
    reply = pair.receiver.call(Action="Promote", Tree=str(pair.tree))
    return reply["Status"], {damage["Kind"]: damage["Path"] for damage in reply["Damage"]}


def frames_of(pair: Pair, sample: bytes) -> tuple[Path, list[tuple[int, bytes]]]:
    """Returns the segment with the sample, and the offset and content of each of its frames."""
    [segment] = [path for path in Path(f"{pair.tree}.mirror/journal").iterdir() if sample in path.read_bytes()]
    content, frames, offset = segment.read_bytes(), [], 0
    while offset + FRAME_HEADER.size <= len(content) and (length := FRAME_HEADER.unpack_from(content, offset)[3]):
        frames.append((offset, content[offset : offset + FRAME_HEADER.size + length]))
        offset += len(frames[-1][1])
    return segment, frames


def test_a_flipped_bit_in_the_journal_ends_the_claim_and_keeps_the_earlier_writes(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        with pair.held():
            for number in range(9):
                put(pair.home / str(number), f"content {number}".encode())
            pair.sender.kill()
            pair.receiver.kill()
        flip_bit(pair.standby_disk, b"content 5")
        cut_standby(pair)
        status, damage = promote(pair)
        assert status["IsComplete"] and status["Stream"] == 0 and "Journal" in damage
        assert read(pair.tree / "4") == b"content 4" and not (pair.tree / "6").exists()


def test_a_torn_end_of_the_journal_is_no_damage(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        with pair.held():
            put(pair.home / "flushed", b"flushed")
            for name in ("first unflushed", "second unflushed"):
                (pair.home / name).write_text(name)
            pair.receiver.kill()
        segment, frames = frames_of(pair, b"second unflushed")
        put(segment, bytes(FRAME_HEADER.size), next(offset for offset, frame in frames if b"first unflushed" in frame))
        pair.receiver.start()
        status, damage = promote(pair)
        assert status["Stream"] == pair.record["Stream"] and status["IsUnverified"] and not damage
        assert os.listdir(pair.tree) == ["flushed"]


def test_a_new_sender_confirms_no_flush_under_its_predecessors_record(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        pair.receiver.kill()
        pair.has_leader = False
        with open(pair.home / "file", "wb", buffering=0) as file, contextlib.suppress(OSError):
            file.write(b"the standby lacks this")
            pair.sender.kill()
            file.close()
        pair.sender.start()
        flush = subprocess.Popen(["sync", pair.home / "file"])
        until("the sender asks to continue alone", lambda: pair.configure()["Request"] or flush.poll() is not None)
        assert flush.poll() is None and pair.record["InSync"]
        pair.has_leader = True
        assert flush.wait(30) == 0 and not pair.record["InSync"]


def test_unreadable_blocks_are_repaired_from_the_other_side(base: Path, seed: int) -> None:
    with Pair(base, kinds=("btrfs", "btrfs")) as pair:
        contents = {name: random.Random(f"{seed} {name}").randbytes(MIB) for name in ("photo", "table", "rows", "log")}
        for name, content in contents.items():
            put(pair.home / name, content)
        pair.assert_mirrored()
        good = describe(pair.home)

        flip_bit(pair.home_disk, contents["photo"][70_000:70_032])
        pair.scrub()
        assert await_damage(pair, "LiveRepaired") == "photo"
        pair.assert_mirrored()
        assert describe(pair.home) == good

        flip_bit(pair.standby_disk, contents["table"][70_000:70_032])
        assert pair.scrub() > 0 and await_damage(pair, "StandbyUnreadable") == "table"
        pair.assert_mirrored()
        assert not pair.open()["Diverged"]

        # A write to a part of a bad block fails the batch.
        flip_bit(pair.standby_disk, contents["rows"][70_000:70_032])
        put(pair.home / "rows", b"new", 70_000)
        with contextlib.suppress(AssertionError), pair.held():
            pass
        assert await_damage(pair, "StandbyUnreadable") == "rows"
        until("the standby is compared", lambda: pair.open()["Status"]["Stream"])
        pair.assert_mirrored()

        # The standby's block may be outdated, so it is neither used nor overwritten.
        pair.disconnect()
        put(pair.home / "log", b"new")
        flip_bit(pair.home_disk, contents["log"][70_000:70_032])
        pair.sync()
        assert await_damage(pair, "LiveUnreadable") == "log"
        with pair.held():
            assert read(pair.tree / "log") == b"new" + contents["log"][3:]


def test_a_file_from_below_the_mount_keeps_the_history(base: Path, _: int) -> None:
    with Pair(base) as pair:
        put(pair.home / "file", b"old")
        pair.sync()
        point, tree = pair.add_point()
        run("unshare", "--mount", "sh", "-ec", f"umount -l {pair.home}; echo new >{pair.home}/upload")
        (pair.home / "upload").rename(pair.home / "imported")
        put(pair.home / "file", b"new")
        with contextlib.suppress(AssertionError), pair.held():
            pass
        assert until("a point is pinned", lambda: pair.open()["Diverged"])["Path"] == "upload"
        until("the standby is compared", lambda: pair.open()["Status"]["Stream"])
        pair.receiver.log.write_text("")
        pair.assert_mirrored()
        assert pair.read_point(point) == tree


def test_files_that_the_standby_cannot_store_do_not_block_a_promotion(base: Path, _: int) -> None:
    with Pair(base, kinds=("xfs", "ext4")) as pair:
        pair.sync()
        with pair.held():
            before = pair.open()["Status"]["LatestMs"]
            put(pair.home / "huge", b"beyond ext4", offset=17 << 40)
            put(pair.home / "other", b"kept")
            status, damage = promote(pair)
        assert status["IsComplete"] and status["Stream"] == 0 and status["TimeMs"] <= before and damage == {"NotStored": "huge"}
        assert status["SetAsideStream"] == pair.record["Stream"]
        assert read(pair.tree / "other") == b"kept" and read(pair.tree / f".pryvd-unstored/1/{17 << 40}") == b"beyond ext4"
        assert (pair.tree / ".pryvd-unstored/list").read_text().endswith("\thuge\n")


def test_more_hard_links_than_the_standby_allows_become_a_copy_in_a_promotion(base: Path, _: int) -> None:
    with Pair(base, kinds=("xfs", "ext4")) as pair:
        pair.sync()
        with pair.held():
            put(pair.home / "0", b"shared")
            for number in range(1, EXT4_MAX_LINKS + 10):
                os.link(pair.home / "0", pair.home / str(number))
            run("sync", pair.home)
            status, damage = promote(pair)
        assert status["Stream"] == pair.record["Stream"] and list(damage) == ["LinksSplit"]
        assert len(os.listdir(pair.tree)) == EXT4_MAX_LINKS + 10 and read(pair.tree / damage["LinksSplit"]) == b"shared"


def test_no_name_is_reserved(base: Path, _: int) -> None:
    with Pair(base) as pair:
        pair.sync()
        (pair.home / ".pryvd-unnamed-x").mkdir()
        put(pair.home / ".pryvd-unnamed-2", b"kept")
        unnamed = os.open(pair.home, os.O_TMPFILE | os.O_RDWR)
        os.fsync(unnamed)
        assert pair.scrub() == 0 and promote(pair)[0]["Stream"] == pair.record["Stream"]
        assert sorted(os.listdir(pair.tree)) == [".pryvd-unnamed-2", ".pryvd-unnamed-x"]
        pair.sender.kill()
        with contextlib.suppress(OSError):
            os.close(unnamed)


class Trial:
    """Flushes random files, and remembers the position that the daemons would have told other machines."""

    def __init__(self, pair: Pair, chance: random.Random) -> None:
        self.pair, self.chance = pair, chance
        self.flushed: dict[str, bytes] = {}
        self.witnessed = 0

    def write(self, count: int) -> None:
        for _ in range(count):
            name, content = str(self.chance.randrange(30)), self.chance.randbytes(1 << 16)
            try:
                put(self.pair.home / name, content)
                self.flushed[name] = content
            except OSError as failure:
                assert failure.errno in (errno.ENOSPC, errno.EIO), failure
                self.flushed.pop(name, None)
        self.witnessed = self.pair.open()["Status"]["Durable"]

    def sample(self) -> bytes:
        start = self.chance.randrange(16) * 4096 + 100
        return self.chance.choice(list(self.flushed.values()))[start : start + 32]

    def scrub(self) -> None:
        """Damage at rest is found by a scrub. The right content must survive it on one side, or in the pinned point."""
        self.pair.scrub()
        until("the standby is compared", lambda: self.pair.open()["Status"]["StandbyId"])
        self.pair.sync()
        if diverged := self.pair.open()["Diverged"]:
            name, content = diverged["Path"], self.flushed[diverged["Path"]]
            with self.pair.view(diverged["Point"]) as kept:
                assert content in (read(kept / name), read(self.pair.home / name)), "both versions are wrong"
            del self.flushed[name]


def rot(side: str) -> Callable[[Trial], None]:
    def damage(trial: Trial) -> None:
        trial.pair.assert_mirrored()
        flip_bit(getattr(trial.pair, side), trial.sample())
        trial.scrub()
        trial.write(10)

    damage.__name__ = f"{side}_rots"
    return damage


def journal_rots(trial: Trial) -> None:
    with trial.pair.held():
        put(trial.pair.home / "last", sample := trial.chance.randbytes(32))
        trial.flushed["last"] = sample
        trial.write(trial.chance.randrange(3))
        trial.pair.sender.kill()
        trial.pair.receiver.kill()
    flip_bit(trial.pair.standby_disk, sample)
    trial.pair.receiver.start()


def runs_out(side: str, resource: str) -> Callable[[Trial], None]:
    def damage(trial: Trial) -> None:
        (filler := getattr(trial.pair, side).path / "filler").mkdir()
        with contextlib.suppress(OSError):
            for number in range(os.statvfs(filler).f_files + 1 if resource == "inodes" else 0):
                os.mknod(filler / str(number))
        if resource == "bytes":
            subprocess.run(["fallocate", "-l", "1G", filler / "file"], capture_output=True, check=False)
        trial.write(20)
        # The daemon frees its reserve, and an operator acts on the alert.
        run("rm", "-r", filler)

    damage.__name__ = f"{side}_lacks_{resource}"
    return damage


def standby_returns_with_an_older_image(trial: Trial) -> None:
    disk = trial.pair.standby_disk
    run("sh", "-ec", f"fsfreeze -f {disk.path}; cp --sparse=always {disk.image} {disk.image}.old; fsfreeze -u {disk.path}")
    trial.pair.sync()
    trial.write(5)
    is_noticed_by_sender = trial.chance.random() < 0.5
    if not is_noticed_by_sender:
        trial.pair.sender.kill()
    trial.pair.receiver.kill()
    disk.unmount()
    until("the disk is free", lambda: not run("losetup", "-j", disk.image))
    os.replace(f"{disk.image}.old", disk.image)
    disk.mount()
    trial.pair.receiver.start()
    if is_noticed_by_sender:
        trial.pair.sync()


SIDES = ("home_disk", "standby_disk")
ANY_DISK = [*map(rot, SIDES), journal_rots]
EXT4_ONLY = [*(runs_out(side, resource) for side in SIDES for resource in ("bytes", "inodes")), standby_returns_with_an_older_image]


def test_random_damage_keeps_the_promise_or_is_reported(base: Path, seed: int) -> None:
    """On ext4 a flipped bit goes unnoticed by the disk, and on Btrfs it becomes a read error."""
    chance = random.Random(seed)
    for kind, damage in chance.sample([("ext4", one) for one in ANY_DISK + EXT4_ONLY] + [("btrfs", one) for one in ANY_DISK], 4):
        print(f"  {kind}: {damage.__name__}", flush=True)
        with Pair(base, size="200M" if kind == "btrfs" else "64M", kinds=(kind, kind)) as pair:
            trial = Trial(pair, chance)
            pair.sync()
            trial.write(10)
            damage(trial)
            pair.has_leader = False
            pair.sender.kill()
            if chance.random() < 0.5:
                restart_receiver(pair)
            status, _ = promote(pair)
            assert status["IsComplete"], "the standby cannot take over"
            is_lossless = (pair.record["InSync"] or pair.record["IsIntact"]) and status["Stream"] == pair.record["Stream"] and not (status["IsUnverified"] and status["Position"] < trial.witnessed)
            lost = [name for name, content in trial.flushed.items() if read(pair.tree / name) != content]
            assert not (lost and is_lossless), f"the failover counts as lossless, but lacks {lost}"


def test_the_scrub_after_a_restore_repairs_the_live_data_and_keeps_later_writes(base: Path, seed: int) -> None:
    with Pair(base) as pair:
        (pair.home / "db").mkdir()
        good = bytearray(random.Random(seed).randbytes(5 * MIB + 100))
        put(table := pair.home / "db/table", bytes(good))
        pair.assert_mirrored()
        for offset in (MIB + 70_000, 3 * MIB, 5 * MIB + 20):
            flip_bit(pair.home_disk, bytes(good[offset : offset + 32]))
        assert read(table) != good
        modified = table.stat().st_mtime_ns

        assert pair.scrub(repairs=True) == 3
        until("the service reads the repaired file", lambda: table.read_bytes() == good, 20)
        assert table.stat().st_mtime_ns == modified and pair.scrub() == 0 and not pair.open()["Diverged"]

        # A held standby checks nothing, so this write comes between the sender's hash and the repair.
        flip_bit(pair.home_disk, bytes(good[2 * MIB : 2 * MIB + 32]))
        flip_bit(pair.home_disk, bytes(good[4 * MIB : 4 * MIB + 32]))
        with pair.held():
            position = pair.open(Scrub={"Id": 1, "BytesPerSecond": 1 << 30, "Repairs": True})["Status"]["Position"]
            seen = [position]
            until("all hashes have arrived", lambda: seen.append(pair.open()["Status"]["Position"]) or position < seen[-1] == seen[-20:][0], 20)
            good[2 * MIB + 500_000 : 2 * MIB + 500_005] = b"later"
            put(table, b"later", 2 * MIB + 500_000)
        until("the other range is repaired", lambda: table.read_bytes()[4 * MIB :] == good[4 * MIB :], 20)
        assert pair.scrub(repairs=True) == 1
        until("the next scrub has repaired the written range", lambda: table.read_bytes() == good, 20)
        pair.assert_mirrored()
