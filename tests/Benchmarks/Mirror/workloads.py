"""File operations that the mirror's benchmarks time. Each step takes a folder and returns its seconds."""

import contextlib
import io
import mmap
import os
import random
import sqlite3
import subprocess
import tarfile
import time
from collections.abc import Callable
from pathlib import Path

MAPPED_BYTES, MAPPED_SECONDS = 200 << 20, 5
Step = Callable[[Path], float]


def create_archive(path: Path) -> None:
    """Sizes and folders are like those of an application's source."""
    dice = random.Random(0)
    with tarfile.open(path, "w") as archive:
        for number in range(2000):
            member = tarfile.TarInfo(f"app/{number // 200}/{number // 10}/{number}")
            member.size = dice.randrange(dice.choice([2_000, 10_000, 50_000]))
            archive.addfile(member, io.BytesIO(dice.randbytes(member.size)))


def timed(work: Callable[[Path], object]) -> Step:
    def measure(folder: Path) -> float:
        started = time.monotonic()
        work(folder)
        return time.monotonic() - started

    return measure


def cached(work: Callable[[Path], object]) -> Step:
    def measure(folder: Path) -> float:
        work(folder)
        return timed(work)(folder)

    return measure


def update_mapping(folder: Path) -> float:
    """Returns the seconds for a million updates. A fixed number of updates could end before the first writeback."""
    with open(folder / "index", "w+b") as file:
        file.truncate(MAPPED_BYTES)
        with mmap.mmap(file.fileno(), 0) as index:
            assert not any(index[:: mmap.PAGESIZE])
            started, count = time.monotonic(), 0
            while time.monotonic() - started < MAPPED_SECONDS:
                index[random.randrange(MAPPED_BYTES)] = count % 255 + 1
                count += 1
    return MAPPED_SECONDS * 1e6 / count


def file_steps(scratch: Path) -> dict[str, Step]:
    """A step that reads needs the files of the step before it."""

    def commit(folder: Path) -> None:
        with contextlib.closing(sqlite3.connect(folder / "small.db", isolation_level=None)) as db:
            db.executescript("pragma journal_mode=wal; create table t (body);" + "insert into t values (randomblob(200));" * 2000)

    def append(folder: Path) -> None:
        with open(folder / "log", "ab", buffering=0) as log:
            for number in range(20_000):
                log.write(noise[100 * number :][:100])

    def write_large(folder: Path) -> None:
        with open(folder / "large", "wb", buffering=0) as file:
            for number in range(500):
                file.write(noise[number % 50 << 20 :][: 1 << 20])
            os.fsync(file.fileno())

    def program(*command: str) -> Callable[[Path], object]:
        return lambda folder: subprocess.run(command, cwd=folder, capture_output=True, check=True)

    noise = memoryview(os.urandom(50 << 20))
    create_archive(archive := scratch / "app.tar")
    return {
        "2,000 SQLite commits": timed(commit),
        "20,000 appends of 100 bytes": timed(append),
        "creating 5,000 files of 4 kB": timed(lambda folder: [(folder / f"f{n}").write_bytes(noise[4096 * n :][:4096]) for n in range(5000)]),
        "reading those files from the cache": cached(lambda folder: [(folder / f"f{n}").read_bytes() for n in range(5000)]),
        "unpacking an archive of 2,000 files": timed(program("tar", "-xf", str(archive))),
        "writing a large file of 500 MB": timed(write_large),
        "reading the large file from the cache": cached(program("dd", "if=large", "of=/dev/null", "bs=1M")),
        "a million random writes to a mapped file": update_mapping,
    }
