"""What a file occupies on its disk, as opposed to its content."""

import fcntl
import os
import stat
import struct
from pathlib import Path

PAGE = 4096
MAP_EXTENTS, AFTER_SYNC, MAX_EXTENTS = 0xC020660B, 1, 1000
HEADER, EXTENT = struct.Struct("<QQIII4x"), struct.Struct("<Q8xQ32x")


def allocated_pages(path: Path) -> set[int]:
    """The pages that are written or reserved. The path must not lead through a mirror's mount."""
    request = bytearray(HEADER.pack(0, 1 << 40, AFTER_SYNC, 0, MAX_EXTENTS) + bytes(MAX_EXTENTS * EXTENT.size))
    with open(path, "rb") as file:
        fcntl.ioctl(file, MAP_EXTENTS, request)
    count = HEADER.unpack_from(request)[3]
    assert count < MAX_EXTENTS
    extents = [EXTENT.unpack_from(request, HEADER.size + index * EXTENT.size) for index in range(count)]
    return {page for start, length in extents for page in range(start // PAGE, (start + length - 1) // PAGE + 1)}


def assert_same_storage(original: Path, copy: Path, with_space: bool) -> None:
    """Each file of the copy has as many links as its original, and at least its space."""
    for path in [Path(folder, name) for folder, _, names in os.walk(original) for name in names]:
        other, status = copy / path.relative_to(original), path.lstat()
        assert other.lstat().st_nlink == status.st_nlink, f"{other} has {other.lstat().st_nlink} links instead of {status.st_nlink}"
        if with_space and stat.S_ISREG(status.st_mode):
            missing = allocated_pages(path) - allocated_pages(other)
            assert not missing, f"{other} has no space for the pages {sorted(missing)[:20]} of its {status.st_size} bytes"
