"""Delays and drops the frames between two tap devices, until its input ends. Not every kernel has netem.

Usage: line.py TAP TAP ROUND_TRIP_MS LOSS
"""

import collections
import contextlib
import fcntl
import os
import random
import select
import struct
import sys
import time

SET_INTERFACE, TAP_WITHOUT_HEADER = 0x400454CA, 0x1002


def open_tap(name: str) -> int:
    tap = os.open("/dev/net/tun", os.O_RDWR)
    fcntl.ioctl(tap, SET_INTERFACE, struct.pack("16sH22x", name.encode(), TAP_WITHOUT_HEADER))
    return tap


def main(names: list[str], delay: float, loss: float) -> None:
    left, right = map(open_tap, names)
    frames: collections.deque[tuple[float, int, bytes]] = collections.deque()
    print(flush=True)
    while True:
        timeout = max(0.0, frames[0][0] - time.monotonic()) if frames else None
        for source in select.select([left, right, 0], [], [], timeout)[0]:
            if source == 0:
                return
            frame = os.read(source, 1 << 16)
            if random.random() >= loss:
                frames.append((time.monotonic() + delay, left + right - source, frame))
        while frames and frames[0][0] <= time.monotonic():
            # A device takes no frames until it is up.
            with contextlib.suppress(OSError):
                os.write(*frames.popleft()[1:])


main(sys.argv[1:3], float(sys.argv[3]) / 2000, float(sys.argv[4]))
