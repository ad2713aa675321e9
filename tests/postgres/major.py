"""Major upgrades. Each --programs after the first is a later version of PostgreSQL. AT selects the steps to interrupt, by a pattern."""

import os
import re
import signal
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from pathlib import Path

from archive import pass_second, utc
from backups import newest, restore_to_second
from lab import TIMEOUT, Machine, attempt, run, say, until
from shop import Shop
from users import PEOPLE

MEGABYTES = int(os.environ.get("MEGABYTES", "1024"))
STEPS = ["starting the old server", "creating the new database", "copying the roles and databases", "comparing the row counts",
         "analyzing the tables", "flushing the new files", "retiring", "installing"]
CONTENT = """create role reader login password 'one' connection limit 5; create role writer login password 'two' in role reader;
    alter role writer set search_path = app, public;
    create database swiss template template0 owner writer encoding 'UTF8' locale 'C.utf8';
    create database "old, \\ odd" template template0 encoding 'LATIN1' locale 'C';
    alter database swiss set work_mem = '3MB'; alter system set log_lock_waits = on;
    create extension pg_trgm; create table names (name text); create index on names using gin (name gin_trgm_ops);
    insert into names select md5(n::text) from generate_series(1, 2000) n; grant select on names to reader;
    create unlogged table sessions as select 1 as id; select lo_from_bytea(4711, 'large');
    \\connect swiss
    create table words as select unnest(array['Zug', 'äpfel', 'bern']) as word;"""
FACTS = """select rolname, rolpassword, rolconnlimit, pg_has_role(oid, 'reader', 'member') from pg_authid where rolname !~ '^(pg|pryvd)_' order by 1;
    select datname, encoding, datcollate, datlocprovider, datdba::regrole from pg_database order by 1;
    select setconfig from pg_db_role_setting order by 1; show log_lock_waits;
    select user_name, auth_method from pg_hba_file_rules where user_name = '{blocked}';
    select pg_read_file('own.txt'), lo_get(4711), (select count(*) from sessions), has_table_privilege('reader', 'names', 'select');
    select count(*) from names where name % md5('7');
    \\connect swiss
    select upper(word) from words order by word;"""


def psql(shop: Shop, script: str) -> str:
    return shop.any.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-qAt", "-v", "ON_ERROR_STOP=1", text=script)


def major_of(shop: Shop) -> int:
    return int(shop.query("show server_version_num")[0][0]) // 10_000


@cache
def image_of(machine: Machine, programs: str) -> tuple[str, str]:
    return machine.import_postgres(programs)


def next_image(shop: Shop) -> tuple[str, str]:
    """Returns the image after the one that runs, and the path of its volume."""
    later = (programs for programs in shop.programs if int(re.findall(r"\d+", run(f"{programs}/postgres", "-V"))[0]) > major_of(shop))
    return image_of(shop.machines[0], next(later))


def deploy(shop: Shop, *flags: str, **changes: str) -> str:
    shop.values |= changes
    return shop.machines[0].pryvd("component", "apply", shop.write(), "--yes", "--postgres-major", *flags)


def await_update(shop: Shop) -> None:
    def has_ended() -> bool:
        components = [shop.any.api("Components/GetComponent", name=name).get("component") for name in ("shop", "shop.db")]
        return bool(components[0]) and all(item.get("update", {}).get("state") not in ("updating", "rolling_back") for item in components if item)

    until("the update ends", has_ended, TIMEOUT)
    shop.settle()


def forget_later_orders(shop: Shop, since: float) -> None:
    """After a return to earlier data, while the writers are stopped. The orders from before that time must still exist."""
    shop.history.acknowledged[:] = [order for order in shop.history.acknowledged if order[2] < since]
    shop.history.writing.set()


def create_with_standby(shop: Shop) -> None:
    """On a mirror, the image needs longer than three failed checks to create the database."""
    assert "gets a continuous standby" in shop.apply(check=", start_period: 2m")


def add_content(shop: Shop) -> None:
    shop.settle()
    psql(shop, CONTENT)
    edit = """cd "$PGDATA"; echo mine >own.txt; chown postgres own.txt; echo 'host all blocked all reject' >>pg_hba.conf; sync own.txt pg_hba.conf ."""
    shop.any.pryvd("exec", "-T", "shop/db", "sh", "-ec", edit)
    psql(shop, "select pg_reload_conf()")


def add_bulk(shop: Shop) -> None:
    """The tables of pgbench have 15 MB for each unit of its scale."""
    shop.any.pryvd("exec", "-T", "shop/db", "pgbench", "-U", "shop", "-i", "-I", "dtGp", "-s", -(-MEGABYTES // 15), "shop")


def upgrade(shop: Shop, moves_volume: bool = False) -> None:
    """Follows add_content. Only the image changes."""
    if major_of(shop) >= 17:
        psql(shop, "drop database if exists sorted; create database sorted template template0 encoding 'UTF8' locale_provider icu icu_locale 'de-CH'")
    (image, volume), before, facts = next_image(shop), major_of(shop), psql(shop, FACTS)
    changes = {"image": image} | ({"volume": volume} if moves_volume else {})
    refusal = attempt(*shop.any.command("component", "apply", shop.write(**changes), "--yes"))
    assert refusal.returncode == 5 and "--postgres-major" in refusal.stderr, refusal
    [(size,)] = shop.query("select pg_size_pretty(sum(pg_database_size(oid))) from pg_database")

    started = time.monotonic()
    [note] = re.findall(r"shop/db is converted .* of free space, and it is down for about .*", deploy(shop, **changes))
    await_update(shop)
    say(f"  {note}\n  from {before} to {major_of(shop)} with {size}: the longest pause was {shop.history.longest_gap(started):.1f} s")
    assert major_of(shop) > before and psql(shop, FACTS) == facts
    assert shop.query("select count(*) > 0 from pg_stats where tablename = 'names'") == [(True,)]
    assert shop.query("show data_directory")[0][0].startswith(shop.values["volume"])
    assert "0 changed" in shop.apply()


def upgrade_with_new_path(shop: Shop) -> None:
    """The file also mounts the volume where the new image documents it."""
    upgrade(shop, moves_volume=True)


def upgrade_and_return(shop: Shop) -> None:
    """A rollback needs its own consent, because it loses the orders since the upgrade."""
    values, before, started = dict(shop.values), major_of(shop), time.monotonic()
    upgrade_with_new_path(shop)
    facts = psql(shop, FACTS)
    shop.history.writing.clear()
    assert attempt(*shop.any.command("component", "rollback", "shop", "--yes")).returncode == 5
    shop.any.pryvd("component", "rollback", "shop", "--yes", "--postgres-major")
    shop.values = values
    forget_later_orders(shop, started)
    await_update(shop)
    assert major_of(shop) == before and psql(shop, FACTS) == facts


def return_after_erasure(shop: Shop) -> None:
    """Follows add_users. The old folder still has the user."""
    old, started = shop.values["image"], time.monotonic()
    upgrade(shop)
    shop.any.pryvd("user", "erase", "ana", "--yes")
    shop.history.writing.clear()
    deploy(shop, image=old)
    forget_later_orders(shop, started)
    await_update(shop)
    assert shop.query(PEOPLE) == [("ben1 cleo1 dan1 eve1",)]


def return_with_data(shop: Shop) -> None:
    """The code returns first, so the earlier image meets the converted data before the restore point is back."""
    values, before, started = dict(shop.values), major_of(shop), time.monotonic()
    upgrade(shop)
    facts = psql(shop, FACTS)
    shop.history.writing.clear()
    shop.any.pryvd("component", "rollback", "shop", "--data", "--yes")
    shop.values = values
    forget_later_orders(shop, started)
    await_update(shop)
    assert major_of(shop) == before and psql(shop, FACTS) == facts


def expect_failure(shop: Shop, cause: str, **changes: str) -> None:
    before = major_of(shop)
    result = attempt(*shop.any.command("component", "apply", shop.write(**changes), "--yes", "--postgres-major"))
    assert result.returncode == 1 and cause in result.stderr, result
    await_update(shop)
    assert major_of(shop) == before


def lack_extension(shop: Shop) -> None:
    """The server is not even restarted."""
    next_image(shop)
    run("sh", "-ec", "cp image.tar lacking.tar; tar --delete --wildcards -f lacking.tar '*/pg_trgm.control'")
    settings = [f"ENV PG_MAJOR={major_of(shop) + 1}", f"ENV PGDATA={shop.values['volume']}", 'ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]']
    shop.machines[0].import_image("localhost/lacking:1", "lacking.tar", *settings)
    started = shop.query("select pg_postmaster_start_time()")
    expect_failure(shop, "lacks the extension pg_trgm", image="localhost/lacking:1")
    assert shop.query("select pg_postmaster_start_time()") == started


def fail_to_load(shop: Shop) -> None:
    """The old version has accepted a row that the constraint refuses during the load."""
    psql(shop, "create table picky (n int check (current_setting('cluster_name') <> 'conversion')); insert into picky values (1)")
    expect_failure(shop, "violates check constraint", image=next_image(shop)[0])
    psql(shop, "drop table picky")


def lose_rows(shop: Shop) -> None:
    """The load succeeds, but deletes a row while it refreshes a view."""
    psql(shop, """create table shrinking (n int); insert into shrinking values (1);
        create function first_only() returns bool language plpgsql as 'begin return true; end';
        create materialized view wiper as select first_only();
        create or replace function first_only() returns bool security definer language plpgsql as 'begin delete from public.shrinking; return true; end'""")
    expect_failure(shop, "differ in the rows of public.shrinking", image=next_image(shop)[0])
    psql(shop, "drop materialized view wiper; drop table shrinking")


def await_step(machine: Machine, step: str) -> None:
    """Polls without a pause, because the last steps take milliseconds."""
    data, deadline = Path(f"/proc/{machine.pid}/root{machine.data}/pryvd"), time.monotonic() + TIMEOUT
    is_switch = step in ("retiring", "installing")
    files = [data / (f"homes/{name}/0/.pryvd-files/.postgres/db/journal" if is_switch else f"files/{name}/0/pryvd-new/exchange/step") for name in ("shop", "shop.db")]
    while time.monotonic() < deadline:
        for file in files:
            try:
                if step in file.read_text():
                    return
            except OSError:
                continue
        time.sleep(0.0005)
    raise AssertionError(f"the conversion has not reached '{step}'")


def interrupt_each(shop: Shop, steps: list[str], fault: Callable[[Machine, int], None]) -> None:
    old, before, facts = shop.values["image"], major_of(shop), psql(shop, FACTS)
    for step in [step for step in steps if re.search(os.environ.get("AT", ""), step)]:
        machine, started = shop.machines[0], time.monotonic()
        image, _ = next_image(shop)
        [daemon] = machine.find(f"^{machine.program} run --name")
        deploy(shop, "--detach", image=image)
        await_step(machine, step)
        fault(machine, daemon)
        await_update(shop)

        # A crash of PostgreSQL empties its unlogged tables.
        psql(shop, "insert into sessions select 1 where not exists (select from sessions)")
        assert psql(shop, FACTS) == facts
        say(f"  {step}: PostgreSQL {major_of(shop)} has all {shop.history.check(shop.query)} commits")
        if major_of(shop) != before:
            shop.history.writing.clear()
            deploy(shop, image=old)
            forget_later_orders(shop, started)
            await_update(shop)
            psql(shop, "insert into sessions select 1 where not exists (select from sessions)")
        assert major_of(shop) == before
    shop.values["image"] = old


def cut_power_at_each_step(shop: Shop) -> None:
    def cut(machine: Machine, daemon: int) -> None:
        os.kill(daemon, signal.SIGSTOP)
        machine.cut_power()
        machine.power_on()

    interrupt_each(shop, STEPS, cut)


def kill_daemon_at_each_step(shop: Shop) -> None:
    def kill(machine: Machine, daemon: int) -> None:
        os.kill(daemon, signal.SIGKILL)
        until("the daemon has ended", lambda: not Path(f"/proc/{daemon}/fd").exists() or not os.listdir(f"/proc/{daemon}/fd"))
        machine.start_daemon()

    interrupt_each(shop, STEPS, kill)


def kill_container_at_each_step(shop: Shop) -> None:
    def kill(machine: Machine, _: int) -> None:
        for process in machine.find("^bash -c .* conversion load "):
            with suppress(ProcessLookupError):
                os.kill(process, signal.SIGKILL)

    interrupt_each(shop, STEPS[:-2], kill)


def cut_converting_primary(shop: Shop) -> None:
    """A follower takes over with the old data, and converts that."""
    primary, (image, _), before = shop.primary, next_image(shop), major_of(shop)
    deploy(shop, "--detach", image=image)
    await_step(primary, STEPS[2])
    primary.cut_power()
    shop.history.await_commits(TIMEOUT)
    until("the new primary is converted", lambda: shop.is_reachable() and major_of(shop) > before, TIMEOUT)
    primary.power_on()
    await_update(shop)


def restore_across_upgrade(shop: Shop) -> None:
    """Needs an archive. The archive starts again after the upgrade, and an earlier second is replayed by the earlier image."""
    shop.history.writing.clear()
    pass_second()
    stopped, second = time.monotonic(), pass_second()
    [(count,)] = shop.query("select count(*) from orders")
    shop.history.writing.set()
    until("the archive has that second", lambda: newest(shop, "archive") > second, 150)
    upgrade(shop)
    after, upgraded = major_of(shop), time.time()
    until("a backup of the new version", lambda: newest(shop, "backup", "shop.db") > upgraded - 30, 150)
    restore_to_second(shop)
    shop.settle()
    shop.history.check(shop.query)

    shop.history.writing.clear()
    shop.any.pryvd("component", "restore", "shop.db", "--at", utc(second), "--yes")
    until("the database answers", shop.is_reachable)
    assert shop.query("select count(*) from orders") == [(count,)] and major_of(shop) == after
    forget_later_orders(shop, stopped)


ALL = [add_content, add_bulk, upgrade, upgrade_with_new_path, upgrade_and_return, return_with_data, lack_extension, fail_to_load,
       lose_rows, cut_power_at_each_step, kill_daemon_at_each_step, kill_container_at_each_step, cut_converting_primary,
       restore_across_upgrade, return_after_erasure, create_with_standby]
