"""Operations on a project that has files and a second database beside the first."""

import json
import re
import time
from datetime import datetime, timezone

from backups import newest
from lab import TIMEOUT, attempt, say, until
from shop import Shop

SECOND_DATABASE = """  stats:
    image: {image}
    command: -c shared_buffers=16MB
    environment: {{ POSTGRES_USER: shop, POSTGRES_PASSWORD: secret }}
    volumes: ["nextdata:{volume}"]
    restart: always
    x-pryvd: {{ replicas: 2 }}
"""
# The migration fails on an empty database, so a clone that starts has the real one.
APPLICATION = """  migrate:
    image: localhost/client:1
    command: psql postgres://shop:secret@db/shop -c "select 1 / (count(*) + 1) from orders"
    depends_on: { db: { condition: service_healthy } }
  web:
    image: localhost/client:1
    command: sh -c "trap exit TERM; sleep 99999 & wait"
    depends_on: { migrate: { condition: service_completed_successfully } }
    volumes: ["cache:/uploads"]
    restart: always
"""
DAMAGING_MIGRATION = """command: sh -c "psql postgres://shop:secret@db/shop -c 'delete from uploads'; rm /uploads/*; exit 1"
    volumes: [cache:/uploads]"""
DATABASES = ("db", "stats")


def sql(shop: Shop, service: str, statement: str) -> str:
    return shop.any.pryvd("exec", "-T", service, "psql", "-U", "shop", "-Atc", statement)


def upload(shop: Shop, name: str) -> None:
    """Like an application, it stores the file and then the rows that refer to it."""
    shop.any.pryvd("exec", "-T", "shop/web", "touch", f"/uploads/{name}")
    for database in DATABASES:
        sql(shop, f"shop/{database}", f"create table if not exists uploads (name text); insert into uploads values ('{name}')")


def check_uploads(shop: Shop, project: str, *expected: str) -> None:
    found = {name: sql(shop, f"{project}/{name}", "select name from uploads order by 1").split() for name in DATABASES}
    found["files"] = shop.any.pryvd("exec", "-T", f"{project}/web", "ls", "/uploads").split()
    assert all(names == list(expected) for names in found.values()), found


def create_with_files(shop: Shop) -> None:
    shop.others = APPLICATION + SECOND_DATABASE.format_map(shop.values) + "x-pryvd: { standby: none }\n"
    shop.apply(line="replicas: 3")
    upload(shop, "a")


def use_service_names(shop: Shop) -> None:
    def primaries() -> list[str]:
        return [sql(shop, f"shop/{name}", "select pg_postmaster_start_time()") for name in DATABASES]

    database, stats = primaries()
    shop.any.pryvd("component", "switchover", "shop/db")
    assert primaries()[0] != database and primaries()[1] == stats
    assert "shop.stats/0" not in shop.any.pryvd("component", "explain", "shop/db")
    assert "shop.db/0" not in shop.any.pryvd("data", "list", "shop/stats")


def clone_project(shop: Shop) -> None:
    shop.any.pryvd("component", "clone", "shop", "copy")
    check_uploads(shop, "copy", "a")
    shop.any.pryvd("component", "delete", "copy", "--purge", "--yes")


def restore_one_moment(shop: Shop) -> None:
    """The databases could return to a time for which the files have no copy."""
    shop.history.writing.clear()
    until("the first backups", lambda: all(newest(shop, "backup", f"shop/{name}") for name in DATABASES), TIMEOUT)
    shop.any.pryvd("backup", "create", "shop")
    saved = time.time()
    upload(shop, "b")
    until("more than a minute has passed", lambda: time.time() > saved + 65)
    upload(shop, "c")
    at = time.time()
    until("the archives have that time", lambda: all(newest(shop, "archive", f"shop/{name}") > at for name in DATABASES))

    restore = ["component", "restore", "shop", "--yes", "--at"]
    refusal = attempt(*shop.any.command(*restore, datetime.fromtimestamp(at, timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")))
    say(refusal.stdout + refusal.stderr)
    assert refusal.returncode == 5 and "shop/db" in refusal.stderr, refusal
    check_uploads(shop, "shop", "a", "b", "c")

    [moment] = re.findall(r"--at (\d\S+Z)", refusal.stderr)[:1]
    shop.any.pryvd("component", "clone", "shop", "before", "--at", moment)
    check_uploads(shop, "before", "a")
    shop.any.pryvd("component", "delete", "before", "--purge", "--yes")
    say(shop.any.pryvd(*restore, moment))
    check_uploads(shop, "shop", "a")
    shop.history.writing.set()


def undo_migration(shop: Shop) -> None:
    """The files have no standby, so the deploy must back them up."""
    shop.history.writing.clear()
    until("the first backups", lambda: all(newest(shop, "backup", f"shop/{name}") for name in DATABASES), TIMEOUT)
    upload(shop, "z")
    good = shop.others
    shop.others = re.sub(r"command: psql.*", DAMAGING_MIGRATION, good)
    failure = attempt(*shop.any.command("component", "apply", shop.write(), "--yes"))
    shop.others = good
    say(failure.stderr)
    assert failure.returncode == 1 and not sql(shop, "shop/db", "select name from uploads").strip(), failure
    assert not shop.any.pryvd("exec", "-T", "shop/web", "ls", "/uploads").strip()

    [command] = re.findall(r"'pryvd ([^']* --data)'", failure.stderr)
    say(shop.any.pryvd(*command.split(), "--yes"))
    check_uploads(shop, "shop", "a", "z")
    shop.history.writing.set()


def test_restore(shop: Shop) -> None:
    def find_result() -> str | None:
        time.sleep(3)
        jobs = json.loads(shop.any.pryvd("job", "list", "-o", "json"))["jobs"]
        return next((job["message"] for job in jobs if job["kind"] == "test-restore" and job["state"] in ("done", "failed")), None)

    shop.any.pryvd("var", "set", "pryvd.backup.test=1m")
    result = until("the restore test", find_result, TIMEOUT)
    shop.any.pryvd("var", "set", "pryvd.backup.test=0s")
    assert "was restored and healthy" in result, result


ALL = [create_with_files, use_service_names, clone_project, restore_one_moment, undo_migration, test_restore]
