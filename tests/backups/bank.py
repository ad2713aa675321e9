#!/usr/bin/python3
"""Moves money between the accounts of an SQLite database in the working directory, so that their sum never changes."""

import random
import sqlite3
import sys
from contextlib import closing
from pathlib import Path

FILE = "bank.db"
ROWS_PER_MEGABYTE = 1_000


def is_sound(folder: Path) -> bool:
    with closing(sqlite3.connect(folder / FILE)) as database:
        [(check,)] = database.execute("pragma integrity_check(1)").fetchall()
        [(average,)] = database.execute("select avg(balance) from account not indexed").fetchall()
    return bool(check == "ok" and average == 100)


def main(rows: int, ballast_megabytes: int) -> None:
    database = sqlite3.connect(FILE)
    if not Path("open").exists():
        database.executescript("create table account (id integer primary key, balance, note); create index by_balance on account (balance)")
        with database:
            database.executemany("insert into account values (?, 100, zeroblob(950))", ((row,) for row in range(rows)))
        with database:
            database.execute("create table document (content)")
            database.executemany("insert into document values (zeroblob(1000000))", [()] * ballast_megabytes)
        Path("open").touch()
    while True:
        with database:
            for amount in (-1, 1):
                database.execute("update account set balance = balance + ? where id = ?", (amount, random.randrange(rows)))


if __name__ == "__main__":
    main(int(sys.argv[1]) * ROWS_PER_MEGABYTE, int(sys.argv[2]))
