"""Keeps every CPU busy, and allocates more memory than its limit allows."""

import os
import signal
import sys

MEGABYTES = 400

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
for _ in range(2 * len(os.sched_getaffinity(0))):
    if os.fork() == 0:
        while True:
            pass
while True:
    if os.fork() == 0:
        blocks = [b"x" * 1_000_000 for _ in range(MEGABYTES)]
        sys.exit()
    os.wait()
