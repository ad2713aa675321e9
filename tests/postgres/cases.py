"""Projects that differ from the ordinary one, and faults inside the database."""

import json
import os
import re
import shutil
import tarfile
from pathlib import Path

import psycopg2
from administration import FOLLOWER_COUNT, await_answer, await_repair
from faults import await_failover
from history import SCHEMA
from lab import attempt, run, say, until
from operations import LINE
from projects import check_uploads, sql
from shop import Shop

INIT_SECONDS = int(os.environ.get("INIT_SECONDS", "130"))
POOLER = """  pool:
    image: localhost/pooler:1
    command: pgbouncer /etc/pgbouncer.ini
    user: "999"
    volumes: ["./pgbouncer.ini:/etc/pgbouncer.ini:ro"]
    restart: always
"""
POOLER_SETTINGS = """[databases]
shop = host=db user=shop password=secret
[pgbouncer]
listen_addr = *
auth_type = any
pool_mode = transaction
"""


def create_with_bad_init(shop: Shop) -> None:
    """A failed init script leaves no half-made database, and its correction may take minutes."""
    shop.values["line"], shop.schema = LINE, "create table half (); select 1 / 0;"
    shop.any.pryvd("component", "apply", shop.write(), "--yes", "--detach")
    until("the second attempt", lambda: "creating the database again" in attempt(*shop.any.command("logs", "shop.db")).stdout)
    assert not shop.is_settled()
    shop.schema = f"select pg_sleep({INIT_SECONDS}); {SCHEMA}"
    shop.apply()
    assert shop.query("select to_regclass('half')") == [(None,)]


def create_with_own_user(shop: Shop) -> None:
    """With Docker, the user has no name. Only initdb needs one, which the official image provides with nss_wrapper."""
    shop.add_file("passwd", "root:x:0:0::/:/bin/sh\nowner:x:1000:1000::/tmp:/bin/sh\n")
    shop.apply(keys="user: '1000:1000'", mounts=', "./passwd:/etc/passwd:ro"')
    shop.apply(mounts="", line=LINE)


def use_pooler(shop: Shop) -> None:
    """Clients of pgbouncer write again after a switchover and after a failover."""

    def writes() -> bool:
        client = ["exec", "-T", "shop/web", "psql", "postgres://shop@pool:6432/shop?connect_timeout=3"]
        return attempt(*shop.any.command(*client, "-c", "update counter set last = last", seconds=20)).returncode == 0

    program = shutil.which("pgbouncer") or "/usr/sbin/pgbouncer"
    with tarfile.open(shutil.copy("image.tar", "pooler.tar"), "a", dereference=True) as image:
        image.add(program, "usr/local/bin/pgbouncer")
        for library in re.findall(r"=> (/\S+)", run("ldd", program)):
            if f".{library}" not in image.getnames():
                image.add(library)
    shop.any.import_image("localhost/pooler:1", "pooler.tar")
    shop.add_file("pgbouncer.ini", POOLER_SETTINGS)
    shop.others += POOLER
    shop.apply()
    until("a write through the pooler", writes)
    shop.any.pryvd("component", "switchover", "shop/db")
    until("a write after the switchover", writes, 40)
    shop.settle()
    old = shop.primary
    old.cut_power()
    await_failover(shop, old)
    until("a write after the failover", writes)
    old.power_on()


def exceed_memory(shop: Shop) -> None:
    """The kernel kills one backend, and the server recovers in place."""
    shop.apply(keys="mem_limit: 256m\n    memswap_limit: 256m")
    shop.settle()
    primary, retired = shop.primary, shop.retired_copies()
    try:
        shop.query("select length(string_agg(repeat('x', 1 << 20), '')) from generate_series(1, 900)")
    except psycopg2.OperationalError:
        shop.settle()
    else:
        raise AssertionError("the limit has no effect")
    assert "terminated by signal 9" in shop.any.pryvd("logs", "shop.db", "--tail", "1000")
    assert shop.primary == primary and shop.retired_copies() <= retired


def damage_page(shop: Shop) -> None:
    """The damage reaches no backup, and a switchover repairs it. Needs backups."""
    shop.query("create table prices as select generate_series(1, 1000) as price")
    shop.query("select count(*) from prices")
    shop.query("checkpoint")
    [(file,)] = shop.query("select current_setting('data_directory') || '/' || pg_relation_filepath('prices')")
    shop.any.pryvd("exec", "-T", "shop/db", "dd", f"of={file}", "bs=1", "seek=6000", "conv=notrunc", text="damage")
    backup = attempt(*shop.any.command("backup", "create", "shop/db"))
    assert backup.returncode and "checksum" in backup.stdout + backup.stderr, backup
    until("the alert", lambda: shop.has_alert("copy_damaged"))
    damaged, retired = shop.primary, shop.retired_copies()
    shop.any.pryvd("component", "switchover", "shop/db")
    until("the data is set aside", lambda: shop.retired_copies() - retired)
    shop.settle()
    shop.any.pryvd("component", "switchover", "shop/db", "--to", damaged.name)
    assert shop.query("select sum(price) from prices") == [(500_500,)]
    until("the end of the alert", lambda: not shop.has_alert("copy_damaged"))


def own_access_rules(shop: Shop) -> None:
    """The user's pg_hba.conf names a file beside it, and lets no superuser in through the socket."""
    shop.add_file("pg_hba.conf", "local all all reject\nhost all @allowed all scram-sha-256\n")
    shop.add_file("allowed", "shop\n")
    mounts = ', "./pg_hba.conf:/etc/access/pg_hba.conf:ro", "./allowed:/etc/access/allowed:ro"'
    shop.apply(work_mem="5MB -c hba_file=/etc/access/pg_hba.conf", mounts=mounts)
    shop.settle()
    assert "pg_hba.conf rejects" in attempt(*shop.any.command("exec", "-T", "shop/db", "psql", "-U", "shop", "-l")).stderr
    shop.query("drop role pryvd_replication")
    await_repair(shop)


def mount_into_data(shop: Shop) -> None:
    """Follows create_plain. Followers copy the database around the files that are mounted into its directory."""
    shop.add_file("pg_hba.conf", "local all all trust\nhost all all all scram-sha-256\n")
    shop.add_file("more.conf", "# Not included.\n")
    data = shop.query("show data_directory")[0][0]
    shop.apply(mounts=f', "./pg_hba.conf:{data}/pg_hba.conf", "./more.conf:{data}/own settings/more.conf"', line=LINE)


def halt_copies(shop: Shop) -> None:
    """The server cannot read a file in its directory, so every copy fails."""
    [(data,)] = shop.query("show data_directory")
    shop.any.pryvd("exec", "-T", "shop/db", "sh", "-c", f"touch {data}/closed; chmod 0 {data}/closed")
    machine = shop.holding("follower")[0]
    [follower] = [item["id"] for item in shop.instances() if item.get("role") == "follower" and item["node"] == machine.name]
    machine.cut_power()
    machine.boot()
    machine.shell(f"rm -r {machine.data}/pryvd/homes/{follower}")
    machine.start()
    until("the alert", lambda: any("stopped copying" in alert["text"] and "closed" in alert["text"] for alert in shop.alerts()), 200, 2)
    shop.any.pryvd("exec", "-T", "shop/db", "rm", f"{data}/closed")
    shop.any.pryvd("component", "restart", follower, "--yes")
    until("the end of the alert", lambda: not shop.has_alert("replica_missing"))


def fail_two_databases(shop: Shop) -> None:
    """Each database of the project fails over by itself. Follows create_with_files."""

    def primary_of_stats() -> str:
        return next(item["node"] for item in shop.instances() if "shop.stats/" in item["id"] and item["role"] == "primary")

    uploads = sql(shop, "shop/db", "select name from uploads order by 1").split()
    old = next(machine for machine in shop.machines if machine.name == primary_of_stats())
    if shop.primary != old:
        shop.any.pryvd("component", "switchover", "shop/db", "--to", old.name)
        shop.settle()
    old.cut_power()
    write = ["exec", "-T", "shop/stats", "psql", "-U", "shop", "-c", "create table if not exists later ()"]
    until("the second database accepts writes", lambda: attempt(*shop.any.command(*write, seconds=10)).returncode == 0)
    shop.history.await_commits()
    old.power_on()
    shop.settle()
    check_uploads(shop, "shop", *uploads)


def keep_logical_slot(shop: Shop) -> None:
    """From PostgreSQL 17 on, a slot with the option 'failover' keeps its unread changes over a switchover and back."""
    if shop.query("select current_setting('server_version_num')::int < 170000") == [(True,)]:
        say("  skipped: --programs must name PostgreSQL 17 or later")
        return

    def is_synchronized() -> bool:
        shop.query("select pg_log_standby_snapshot(), pg_replication_slot_advance('changes', pg_current_wal_lsn())")
        count = "select count(*) from pg_replication_slots where slot_name = 'changes' and synced and not temporary"
        return all(sql(shop, item["id"], count) == "1\n" for item in shop.instances() if item.get("role") == "follower")

    shop.apply(work_mem="5MB -c wal_level=logical")
    shop.settle()
    shop.query("create table events (name text); create publication changes for table events")
    shop.query("select pg_create_logical_replication_slot('changes', 'pgoutput', failover => true)")
    first = shop.primary
    for target in (shop.holding("follower")[0], first):
        until("the followers have the slot", is_synchronized, 150)
        shop.query(f"insert into events values ('to {target.name}')")
        shop.any.pryvd("component", "switchover", "shop/db", "--to", target.name)
        await_answer(shop, "the followers stream", FOLLOWER_COUNT, 2)
        shop.settle()
        options = "'proto_version', '1', 'publication_names', 'changes'"
        changes = shop.query(f"select data from pg_logical_slot_get_binary_changes('changes', null, null, {options})")
        assert any(f"to {target.name}".encode() in bytes(data) for (data,) in changes)


def roll_back_password(shop: Shop) -> None:
    """The application of the earlier version gets the password that the database has now."""

    def apply(password: str, version: int) -> None:
        environment = f"environment: {{ POSTGRES_PASSWORD: {password}, POSTGRES_USER: shop }}"
        client = f"environment: {{ VERSION: '{version}', URL: 'postgres://shop:{password}@store/shop' }}"
        Path("notes.yaml").write_text(f"""name: notes
volumes: {{ data: {{}} }}
services:
  store: {{ image: '{shop.values["image"]}', {environment}, volumes: ['data:{shop.values["volume"]}'], stop_signal: SIGINT, restart: always }}
  app: {{ image: 'localhost/client:1', command: 'sh -c "trap exit TERM; sleep 99999 & wait"', {client}, restart: always }}
""")
        shop.any.pryvd("component", "apply", "notes.yaml", "--yes")

    def ask(statement: str) -> str:
        return attempt(*shop.any.command("exec", "-T", "notes/app", "sh", "-c", f'psql "$URL" -Atc "{statement}"')).stdout

    apply("first-word", 1)
    until("the password is changed", lambda: ask("alter role shop password 'second-word'"))
    apply("second-word", 2)
    until("the version has run", lambda: json.dumps(shop.any.pryvd("component", "history", "notes", "-o", "json")).count("ran") > 1)
    assert "keeps its current database password" in shop.any.pryvd("component", "rollback", "notes", "--yes")
    until("the earlier version connects", lambda: ask("select $VERSION") == "1\n")


ALL = [create_with_bad_init, create_with_own_user, use_pooler, exceed_memory, damage_page, own_access_rules, fail_two_databases,
       mount_into_data, halt_copies, keep_logical_slot, roll_back_password]
