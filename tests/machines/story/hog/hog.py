"""Keeps every CPU busy, and fills the memory until the kernel kills the process that does so."""

import os
import signal
import sys

# This is more than a machine has during the test, and protects the host afterwards.
MAX_MEGABYTES = 1_200

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
for _ in range(2 * len(os.sched_getaffinity(0))):
    if os.fork() == 0:
        while True:
            pass
while True:
    if os.fork() == 0:
        blocks = [b"x" * 1_000_000 for _ in range(MAX_MEGABYTES)]
        signal.pause()
    os.wait()
