"""Planned work keeps the rows of unlogged tables, which the followers lack."""

from lab import attempt, until
from shop import Shop

UNLOGGED = "select count(*) from pg_class where relpersistence = 'u' and relkind = 'r'"


def require_rows(shop: Shop) -> None:
    shop.settle()
    assert shop.query("select count(*) from tasks join queues on queues.id = queue") == [(1000,)]
    assert shop.query("select nextval('tasks_id_seq') > 1000") == [(True,)]
    until("the tables are unlogged", lambda: shop.query(UNLOGGED) == [(2,)])


def keep_unlogged_tables(shop: Shop) -> None:
    """The first update begins before the alert knows of the tables."""
    shop.query("""create unlogged table queues (id int primary key); insert into queues values (1);
        create unlogged table tasks (id serial, queue int references queues); insert into tasks (queue) select 1 from generate_series(1, 1000)""")
    shop.apply(work_mem="6MB")
    require_rows(shop)
    before = shop.primary
    shop.any.pryvd("component", "switchover", "shop/db")
    assert shop.primary != before
    require_rows(shop)
    shop.query("drop table tasks, queues")


def keep_large_unlogged_table(shop: Shop) -> None:
    """An update restarts the primary in place, and a switchover needs its flag."""
    shop.query("""create unlogged table staging (filler char(4000)); alter table staging alter filler set storage plain;
        insert into staging select '' from generate_series(1, 35000)""")
    primary, [(started,)] = shop.primary, shop.query("select pg_postmaster_start_time()")
    refusal = attempt(*shop.any.command("component", "switchover", "shop/db"))
    assert refusal.returncode and "--accept-loss" in refusal.stdout + refusal.stderr, refusal
    assert shop.query("select pg_postmaster_start_time()") == [(started,)]
    shop.apply(work_mem="8MB")
    shop.settle()
    assert shop.primary == primary and shop.query("select count(*), current_setting('work_mem') from staging") == [(35000, "8MB")]
    shop.any.pryvd("component", "switchover", "shop/db", "--accept-loss")
    shop.settle()
    assert shop.primary != primary and not shop.has_alert("data_left_behind")
    shop.query("drop table staging")


ALL = [keep_unlogged_tables, keep_large_unlogged_table]
