"""Flushes ten entries a second, and acknowledges each to the address in its arguments. It writes until it is killed."""

import contextlib
import os
import signal
import socket
import sys
import time

signal.signal(signal.SIGTERM, lambda *_: signal.alarm(2))
signal.signal(signal.SIGALRM, lambda *_: os._exit(0))
ledger = os.open("/data/ledger", os.O_WRONLY | os.O_APPEND | os.O_CREAT)
with socket.socket(type=socket.SOCK_DGRAM) as client:
    while True:
        entry = f"\n{time.time():.3f}-{os.urandom(4).hex()}\n".encode()
        os.write(ledger, entry)
        os.fsync(ledger)
        with contextlib.suppress(OSError):
            client.sendto(entry, (sys.argv[1], int(sys.argv[2])))
        time.sleep(0.1)
