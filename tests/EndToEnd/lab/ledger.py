"""A component that appends unique records to its home, and to a ledger outside once they are on the disk.
ledger.py LEDGER FORMAT [fail]
A line of the home is 'RECORD FORMAT'. The ledger has 'acknowledged RECORD', and 'newer RECORD' when the program
was started on data of a higher format. With 'fail' it migrates the data to its format and exits."""
import os
import sys
import time

ledger = os.open(sys.argv[1], os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o644)
own_format = int(sys.argv[2])
path = os.path.join(os.environ["PRYVD_DATA"], "records")
home = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT, 0o600)
with open(path) as existing:
    for record, record_format in (line.split() for line in existing):
        if int(record_format) > own_format:
            os.write(ledger, f"newer {record}\n".encode())
            break

while True:
    record = time.monotonic_ns()
    os.write(home, f"{record} {own_format}\n".encode())
    os.fsync(home)
    if sys.argv[3:] == ["fail"]:
        sys.exit(1)
    os.write(ledger, f"acknowledged {record}\n".encode())
    time.sleep(0.05)
