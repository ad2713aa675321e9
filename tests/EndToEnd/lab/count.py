"""A component that counts. It flushes each number to disk before acknowledging it, and resumes from the last number in its home.
count.py FILE: appends one line per acknowledged number: TIME_MS NUMBER NODE"""
import os
import sys
import time

out = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
home = os.path.join(os.environ["PRYVD_DATA"], "numbers")
kept = open(home).read().split("\n")[:-1] if os.path.exists(home) else []
# A power cut may leave half a line.
number = int(kept[-1]) if kept else 0
numbers = os.open(home, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
while True:
    number += 1
    os.write(numbers, f"{number}\n".encode())
    os.fsync(numbers)
    os.write(out, f"{time.time_ns() // 1_000_000} {number} {os.environ['PRYVD_NODE']}\n".encode())
    time.sleep(0.01)
