"""Faults under writes. Each function causes one, waits for the expected reaction, and repairs the machines."""

import os
import random
import signal
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

import half_dead
import psycopg2
from lab import Machine, attempt, run, until
from reboots import reboot_all
from shop import Shop


def await_failover(shop: Shop, old: Machine) -> None:
    other = next(machine for machine in shop.machines if machine.pid and machine != old)

    def has_moved() -> bool:
        instances = other.api("Components/GetComponent", name="shop").get("component", {}).get("instances", [])
        return any(item.get("role") == "primary" and item["node"] != old.name for item in instances)

    until("another replica is promoted", has_moved)
    shop.history.await_commits()


@contextmanager
def dropping(machine: Machine, hook: str, match: str) -> Iterator[None]:
    rules = f"table inet fault {{ chain drops {{ type filter hook {hook} priority -400; {match} drop; }}; }}\n"
    run(*machine.inside, "nft", "-f", "-", text=rules)
    try:
        yield
    finally:
        if machine.pid:
            machine.shell("nft delete table inet fault")


def has_no_follower(shop: Shop) -> bool:
    return any("has no working follower" in alert["text"] for alert in shop.alerts())


def cut_primary(shop: Shop) -> None:
    old = shop.primary
    old.cut_power()
    await_failover(shop, old)
    until("the other services run again", lambda: any(i["id"] == "shop/0" and not i.get("missing") for i in shop.instances()))
    old.power_on()


def reboot_in_random_order(shop: Shop) -> None:
    reboot_all(shop.machines, random.Random(random.random()))


def crash_primary(shop: Shop) -> None:
    """The server restarts in place, and its data is not mistaken for an old disk."""
    old = shop.primary
    attempt("kill", "-KILL", *set(map(int, run("pgrep", "-x", "postgres").split())) & set(old.processes()))
    shop.history.await_commits()
    assert shop.primary == old


def cut_follower(shop: Shop) -> None:
    follower = random.choice(shop.holding("follower"))
    follower.cut_power()
    shop.history.await_commits()
    follower.power_on()


def lose_data_of_follower(shop: Shop) -> None:
    follower = random.choice(shop.holding("follower"))
    follower.cut_power()
    until("the cluster notices", lambda: not shop.is_settled())
    follower.boot()
    follower.shell(f"rm -r {follower.data}/pryvd/homes/shop.db")
    follower.start()
    until("the follower has a new folder", lambda: follower.shell(f"find {follower.data}/pryvd/homes -maxdepth 1 -name shop.db"))


def cut_two(shop: Shop) -> None:
    old, follower = shop.primary, random.choice(shop.holding("follower"))
    old.cut_power()
    follower.cut_power()
    follower.power_on()
    await_failover(shop, old)
    old.power_on()


def cut_all(shop: Shop) -> None:
    for machine in random.sample(shop.machines, 3):
        machine.cut_power()
    for machine in random.sample(shop.machines, 3):
        machine.power_on()
    shop.history.await_commits()


def cut_primary_with_late_follower(shop: Shop) -> None:
    """One follower lacks acknowledged commits, so promoting it would lose them."""
    old = shop.primary
    with dropping(random.choice(shop.holding("follower")), "input", f"ip saddr {old.address} udp dport 7411"):
        shop.history.await_commits()
        old.cut_power()
        await_failover(shop, old)
    shop.history.check(shop.query)
    old.power_on()


def one_way_partition(shop: Shop) -> None:
    old = shop.primary
    with dropping(old, *random.choice([("input", "iifname eth0"), ("output", "oifname eth0")])):
        await_failover(shop, old)


def freeze_primary(shop: Shop) -> None:
    """The whole machine stands still, and PostgreSQL wakes up before the guard that would stop it."""
    old = shop.primary
    processes = old.processes()[1:]
    for pid in processes:
        with suppress(ProcessLookupError):
            os.kill(pid, signal.SIGSTOP)
    try:
        await_failover(shop, old)
        attempt("kill", "-CONT", *set(map(int, run("pgrep", "-x", "postgres|wireguard-go").split())) & set(processes))
        shop.history.await_commits()
    finally:
        attempt("kill", "-CONT", *processes, *run("pgrep", "-x", "nsenter").split())


def lose_followers(shop: Shop) -> None:
    """The primary continues alone, and says so."""
    with dropping(shop.primary, "input", "udp dport 7411"):
        until("the alert", lambda: has_no_follower(shop), 120)
        shop.history.await_commits()


def full_disk(shop: Shop) -> None:
    old = shop.primary
    fill = f"fallocate -l 1T {old.data}/full; cat /dev/zero >> {old.data}/rest"
    flood = "create table flood as select generate_series(1, 1000000); drop table flood"

    def is_refused() -> bool:
        attempt(*old.inside, "sh", "-c", fill)
        try:
            shop.query(flood)
        except psycopg2.Error:
            return True
        return False

    until("PostgreSQL finds the disk full", is_refused)
    old.shell(f"rm -f {old.data}/full {old.data}/rest")


def old_disk_image(shop: Shop, returns_at_once: bool = False) -> None:
    old = shop.primary
    image = old.save_disk()
    shop.settle()
    old.cut_power()
    image.replace(old.disk)
    if not returns_at_once:
        await_failover(shop, old)
    old.power_on()
    shop.history.await_commits()


def old_disk_image_before_failover(shop: Shop) -> None:
    """The cluster's state has not changed since the image was made, so only the followers' WAL shows its age."""
    old_disk_image(shop, returns_at_once=True)


def begin_rewind(shop: Shop) -> Machine:
    """Returns the former primary while it is being rewound."""
    old = shop.primary
    old.cut_power()
    await_failover(shop, old)
    old.power_on()
    marker = f"{old.data}/pryvd/homes/shop.db/*/pryvd-replica/rewinding"
    old.shell(f"timeout 90 sh -c 'until ls {marker} 2>&1; do sleep 0.02; done'; sync {marker}")
    return old


def cut_during_rewind(shop: Shop) -> None:
    old = begin_rewind(shop)
    old.cut_power()
    old.power_on()
    shop.settle()
    assert shop.retired_copies()


def stop_during_rewind(shop: Shop) -> None:
    """An update or a reboot stops a former primary just after a switchover. It must not have to copy the database again."""
    before = shop.retired_copies()
    old = begin_rewind(shop)
    entry_point, *_ = sorted(set(map(int, run("pgrep", "-f", "pryvd-postgres.sh start").split())) & set(old.processes()))
    os.kill(entry_point, signal.SIGINT)
    shop.settle()
    assert shop.retired_copies() <= before


def half_dead_step(fault: half_dead.Fault) -> Callable[[Shop], None]:
    def step(shop: Shop) -> None:
        old = shop.primary
        half_dead.check(fault, half_dead.Workload(old, shop.holding("follower")[-1], lambda: await_failover(shop, old)))

    step.__name__ = fault.inject.__name__
    return step


def network_outage(shop: Shop) -> None:
    half_dead.separate(shop.machines, shop.history.await_commits)


def busy_machine(shop: Shop) -> None:
    half_dead.saturate(old := shop.primary)
    assert shop.primary == old


def rewind_waiting_commits(shop: Shop) -> None:
    """Commits that still waited for a follower were acknowledged to no client, so the former primary keeps no copy of them."""
    old, retired = shop.primary, shop.retired_copies()
    with dropping(old, "output", "udp dport 7411"):
        commit = "set synchronous_commit = local; create table never_acknowledged ()"
        old.pryvd("exec", "-T", "shop/db", "psql", "-U", "shop", "-c", commit)
        old.cut_power()
    await_failover(shop, old)
    old.power_on()
    shop.settle()
    assert shop.query("select to_regclass('never_acknowledged')") == [(None,)]
    assert shop.retired_copies() <= retired


ALL = [
    *map(half_dead_step, half_dead.FAULTS),
    busy_machine,
    network_outage,
    cut_primary,
    cut_follower,
    lose_data_of_follower,
    cut_two,
    cut_all,
    reboot_in_random_order,
    cut_primary_with_late_follower,
    one_way_partition,
    freeze_primary,
    lose_followers,
    full_disk,
    old_disk_image,
    old_disk_image_before_failover,
    crash_primary,
    cut_during_rewind,
    stop_during_rewind,
    rewind_waiting_commits,
]
