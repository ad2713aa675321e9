"""Random file operations. Equal seeds give equal results on any correct file system.

Usage: operations.py SEED COUNT FOLDER [MODEL]
"""

import collections
import contextlib
import ctypes
import errno
import itertools
import mmap
import os
import random
import stat
import struct
import sys
from collections.abc import Callable

LIBC = ctypes.CDLL(None, use_errno=True)
NAMES = ["a", "b", "c", "d", os.fsdecode(b"\xff \n"), "x" * 40]
# One request cannot list all of these.
CROWD = [f"{number:0250}" for number in range(160)]
USERS = [0, 1000, 1001]
NOISE = random.Random(0).randbytes(1 << 20)
CAPABILITY = struct.pack("<5I", 0x02000001, 1 << 10, 0, 0, 0)


def check(result: int) -> None:
    if result:
        raise OSError(ctypes.get_errno(), "")


class Program:
    def __init__(self, folder: str, seed: int, is_shared: bool, is_model: bool) -> None:
        self.folder, self.dice, self.is_shared, self.is_model = folder, random.Random(seed), is_shared, is_model
        self.files: list[int] = []
        self.steps: list[Callable[[], object]] = [self.open, self.write, self.write, self.rename, self.make_folder] * 3
        self.steps += [self.read, self.resize, self.allocate, self.map, self.write_direct, self.flush, self.open_unnamed, self.link]
        self.steps += [self.link, self.make_special, self.remove, self.remove, self.inspect, self.set_mode, self.set_owner]
        self.steps += [self.set_time, self.set_attribute, self.copy_range, self.list_twice]
        self.crowded, self.own_name = f"{folder}/crowded", f"{seed}-0"
        os.makedirs(self.crowded, exist_ok=True)
        os.chmod(self.crowded, 0o777)
        for name in (*CROWD, self.own_name):
            with contextlib.suppress(FileExistsError):
                os.mknod(f"{self.crowded}/{name}")

    def step(self) -> tuple[str, object]:
        step, user = self.dice.choice(self.steps), self.dice.choice([0, 0, 0, *USERS])
        os.umask(self.dice.choice([0, 0, 0o022, 0o077]))
        os.setegid(user)
        os.seteuid(user)
        try:
            return step.__name__, step()
        except OSError as failure:
            assert failure.errno not in (errno.EIO, errno.ENOTCONN, errno.ESTALE), f"{step.__name__}: {failure}"
            return step.__name__, os.strerror(failure.errno or 0)
        finally:
            os.seteuid(0)

    def path(self) -> str:
        path = f"{self.folder}/{self.dice.choice(NAMES)}"
        while self.dice.random() < 0.8 and len(path) - len(self.folder) < 1500 and os.path.isdir(path):
            path += f"/{self.dice.choice(NAMES)}"
        return path

    def file(self) -> int:
        return self.dice.choice(self.files or [999])

    def size(self) -> int:
        return self.dice.randrange(self.dice.choice([10, 5_000, 5_000, 70_000, 400_000]))

    def data(self, size: int) -> bytes:
        start = self.dice.randrange(500_000)
        return NOISE[start : start + size]

    def keep(self, file: int) -> None:
        self.files.append(file)
        if not stat.S_ISREG(os.fstat(file).st_mode):
            os.close(self.files.pop())
        elif len(self.files) > 5:
            os.close(self.files.pop(self.dice.randrange(5)))

    def open(self) -> None:
        flags = self.dice.choice([0, 0, os.O_TRUNC, os.O_EXCL, os.O_APPEND, os.O_DSYNC])
        self.keep(os.open(self.path(), os.O_RDWR | os.O_CREAT | os.O_NOFOLLOW | flags, 0o666))

    def open_unnamed(self) -> None:
        self.keep(os.open(os.path.dirname(self.path()), os.O_RDWR | os.O_TMPFILE, 0o666))

    def write(self) -> int:
        return os.pwrite(self.file(), self.data(self.size()), self.size() * self.dice.choice([1, 1, 1, 7]))

    def read(self) -> int:
        return hash(os.pread(self.file(), self.size(), self.size()))

    def resize(self) -> None:
        os.ftruncate(self.file(), self.size())

    def allocate(self) -> None:
        mode = self.dice.choice([0, 0x01, 0x03, 0x10, 0x11])
        check(LIBC.fallocate(self.file(), mode, ctypes.c_long(self.size()), ctypes.c_long(self.size())))

    def copy_range(self) -> int:
        return os.copy_file_range(self.file(), self.file(), self.size(), self.size(), self.size())

    def map(self) -> None:
        """Another program could truncate a shared file, and this one would get SIGBUS."""
        file = self.file()
        if not self.is_shared and (size := os.fstat(file).st_size):
            with mmap.mmap(file, size) as mapped:
                if self.is_model:
                    # ext4 allocates space for a whole folio when one of its pages is written, so the model gets single pages.
                    os.fdatasync(file)
                    os.posix_fadvise(file, 0, 0, os.POSIX_FADV_DONTNEED)
                    mapped.madvise(mmap.MADV_RANDOM)
                mapped.seek(self.dice.randrange(size))
                mapped.write(self.data(min(self.size(), size - mapped.tell())))

    def write_direct(self) -> int:
        with open(os.open(f"/proc/self/fd/{self.file()}", os.O_RDWR | os.O_DIRECT), "rb", 0) as file, mmap.mmap(-1, 8192) as page:
            page.write(self.data(8192))
            os.pwrite(file.fileno(), page, 4096 * self.dice.randrange(20))
            return hash(page[: os.preadv(file.fileno(), [page], 4096 * self.dice.randrange(20))])

    def flush(self) -> None:
        self.dice.choice([os.fsync, os.fdatasync])(self.file())

    def link(self) -> None:
        source = self.dice.choice([self.path(), f"/proc/self/fd/{self.file()}"])
        check(LIBC.linkat(-100, os.fsencode(source), -100, os.fsencode(self.path()), 0x400 * source.startswith("/proc")))

    def rename(self) -> None:
        check(LIBC.renameat2(-100, os.fsencode(self.path()), -100, os.fsencode(self.path()), self.dice.choice([0, 0, 0, 1, 2, 2, 4, 5])))

    def make_folder(self) -> None:
        os.mkdir(self.path())

    def make_special(self) -> None:
        if kind := self.dice.choice([0, 0, stat.S_IFIFO, stat.S_IFSOCK, stat.S_IFCHR]):
            os.mknod(self.path(), kind | 0o666, os.stat("/dev/null").st_rdev)
        else:
            os.symlink(self.dice.choice(NAMES), self.path())

    def remove(self) -> None:
        self.dice.choice([os.unlink, os.unlink, os.rmdir])(self.path())

    def inspect(self) -> object:
        path = self.path()
        status = os.lstat(path)
        content = sorted(os.listdir(path)) if stat.S_ISDIR(status.st_mode) else status.st_size
        return oct(status.st_mode), status.st_nlink, status.st_uid, status.st_gid, content

    def list_twice(self) -> None:
        """A listing has every file that did not change meanwhile, although an older listing is still being read."""
        with os.scandir(self.crowded) as older:
            list(itertools.islice(older, self.dice.randrange(len(CROWD))))
            previous, self.own_name = self.own_name, f"{self.own_name.split('-')[0]}-{self.dice.getrandbits(60)}"
            os.rename(f"{self.crowded}/{previous}", f"{self.crowded}/{self.own_name}")
            with os.scandir(self.crowded) as newer:
                first = next(newer)
                list(older)
                names = collections.Counter(entry.name for entry in (first, *newer))
        assert not names[previous] and all(names[name] == 1 for name in (*CROWD, self.own_name)), "a listing is wrong"

    def set_mode(self) -> None:
        os.chmod(self.path(), self.dice.choice([0o777, 0o755, 0o600, 0o1777, 0o2777, 0o6777, 0o6666]))

    def set_owner(self) -> None:
        os.lchown(self.path(), self.dice.choice(USERS), self.dice.choice([-1, *USERS]))

    def set_time(self) -> int:
        path = self.path()
        os.utime(path, ns=(0, self.dice.randrange(-(10**17), 10**19)), follow_symlinks=False)
        return os.lstat(path).st_mtime_ns

    def set_attribute(self) -> None:
        entries = [(1, 7, -1), (2, self.dice.randrange(8), 1000), (4, 5, -1), (16, 7, -1), (32, self.dice.randrange(8), -1)]
        acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
        values = {"user.a": self.data(self.dice.randrange(400)), "trusted.b": b"", "security.capability": CAPABILITY}
        values |= {"system.posix_acl_access": acl, "system.posix_acl_default": acl}
        name = self.dice.choice(list(values))
        if self.dice.random() < 0.7:
            os.setxattr(self.path(), name, values[name], follow_symlinks=False)
        else:
            os.removexattr(self.path(), name, follow_symlinks=False)


def main(seed: int, count: int, folders: list[str]) -> None:
    programs = [Program(folder, seed, is_shared=len(folders) == 1, is_model=folder != folders[0]) for folder in folders]
    for number in range(count):
        results = [program.step() for program in programs]
        assert results[0] == results[-1], f"seed {seed}, step {number}: {results[0]} instead of {results[-1]}"


if __name__ == "__main__":
    main(int(sys.argv[1]), int(sys.argv[2]), sys.argv[3:])
