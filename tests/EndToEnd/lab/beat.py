"""A component that writes a heartbeat line every 20 ms. It uses the host's monotonic clock, so lines from all nodes are
comparable.
beat.py FILE: TIME_NS INSTANCE NODE GENERATION PID"""
import os
import sys
import time

out = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
who = " ".join(os.environ[name] for name in ("PRYVD_INSTANCE", "PRYVD_NODE", "PRYVD_GENERATION"))
while True:
    os.write(out, f"{time.monotonic_ns()} {who} {os.getpid()}\n".encode())
    time.sleep(0.02)
