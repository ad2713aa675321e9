"""The service of costs.py: it commits to SQLite twenty times a second, and reports each commit in a file outside its machine.

Usage: ledger.py REPORT VERSION
"""

import sqlite3
import sys
import time
import uuid

database = sqlite3.connect("ledger.db", isolation_level=None)
database.executescript("pragma journal_mode = wal; pragma synchronous = full; create table if not exists ledger (token text)")
with open(sys.argv[1], "a", buffering=1) as report:
    while True:
        token, started = uuid.uuid4().hex, time.time()
        database.execute("insert into ledger values (?)", [token])
        report.write(f"{token} {started} {time.time()}\n")
        time.sleep(0.05)
