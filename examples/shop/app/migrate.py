"""Applies the files in migrations/ that the database has not seen, in one transaction."""

import os
import pathlib

import psycopg2

with psycopg2.connect(os.environ["DATABASE_URL"]) as database, database.cursor() as cursor:
    cursor.execute("create table if not exists migrations (name text primary key)")
    for file in sorted(pathlib.Path("migrations").glob("*.sql")):
        cursor.execute("insert into migrations values (%s) on conflict do nothing", (file.name,))
        if cursor.rowcount:
            print("applying", file.name)
            cursor.execute(file.read_text())
