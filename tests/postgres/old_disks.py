"""Machines that return from a power failure with an image of their disk, while the one that could tell is late. Needs REPLICAS=2."""

import json
import shlex
import time
from pathlib import Path

from lab import Machine, say, until
from shop import Shop

REMEDY = "pryvd component switchover shop.db/0 --accept-loss"
# The other machines learn a follower's position within this time.
WITNESS_SECONDS = 4


def restart_without(shop: Shop, late: Machine, reset: Machine | None = None) -> None:
    """All machines lose power. The disk of one is replaced with an image that lacks acknowledged commits."""
    image: Path | None = reset.save_disk() if reset else None
    saved = time.monotonic()
    until("later commits exist", lambda: not reset or shop.history.acknowledged[-1][2] > saved + WITNESS_SECONDS)
    shop.settle()
    for machine in shop.machines:
        machine.cut_power()
    if reset and image:
        reset.await_disks()
        image.replace(reset.disk)
    for machine in shop.machines:
        if machine != late:
            machine.power_on()


def await_blocked(shop: Shop) -> None:
    since = time.monotonic()
    [alert] = until("the alert", lambda: shop.alerts("failover_blocked"), 120, 2)
    say(f"  {alert['text']}")
    assert alert["severity"] == "critical" and REMEDY in alert["text"], alert
    assert shop.history.acknowledged[-1][2] < since, "the primary has accepted commits"


def forget_lost_commits(shop: Shop) -> str:
    """Returns a pattern for the last two lost commits, because a page boundary may split one of them on the disk."""
    until("the database answers", shop.is_reachable, 120)
    shop.history.await_commits()
    expected = list(shop.history.acknowledged)
    stored = dict(shop.query("select number, token from orders"))
    lost = [commit for commit in expected if stored.get(commit[0]) != commit[1]]
    for commit in lost:
        shop.history.acknowledged.remove(commit)
    assert lost
    return "|".join(token for _, token, _ in lost[-2:])


def require_copy(shop: Shop, machine: Machine, tokens: str) -> None:
    """The returning replica keeps its data as a copy, and an alert says so."""
    until("the alert", lambda: shop.has_alert("data_left_behind"), 180, 2)
    copies = json.loads(shop.any.pryvd("data", "list", "shop.db", "-o", "json"))["copies"]
    [copy] = [copy for copy in copies if copy["role"] == "retired" and copy["node"] == machine.name]
    machine.shell(f"grep -rqE '{tokens}' {machine.data}/pryvd/homes/shop.db/*.former-*")
    shop.settle()
    shop.any.pryvd("data", "delete", copy["id"], "--yes")
    until("the end of the alert", lambda: not shop.has_alert("data_left_behind"))


def old_primary_with_late_follower(shop: Shop) -> None:
    [follower] = shop.holding("follower")
    restart_without(shop, follower, reset=shop.primary)
    await_blocked(shop)
    follower.power_on()
    shop.history.await_commits(150)
    assert shop.primary == follower


def intact_primary_with_late_follower(shop: Shop) -> None:
    primary, [follower], retired = shop.primary, shop.holding("follower"), shop.retired_copies()
    restart_without(shop, follower)
    await_blocked(shop)
    follower.power_on()
    shop.settle()
    assert shop.primary == primary and shop.retired_copies() <= retired


def accept_intact_primary(shop: Shop) -> None:
    """The follower continues from its own data."""
    [follower], retired = shop.holding("follower"), shop.retired_copies()
    restart_without(shop, follower)
    await_blocked(shop)
    shop.any.pryvd(*shlex.split(REMEDY)[1:])
    shop.history.await_commits()
    follower.power_on()
    shop.settle()
    assert shop.retired_copies() <= retired


def accept_old_primary(shop: Shop) -> None:
    [follower] = shop.holding("follower")
    restart_without(shop, follower, reset=shop.primary)
    await_blocked(shop)
    shop.any.pryvd(*shlex.split(REMEDY)[1:])
    tokens = forget_lost_commits(shop)
    follower.power_on()
    require_copy(shop, follower, tokens)


def old_follower_with_late_primary(shop: Shop) -> None:
    """The third machine has stored how far the follower had come."""
    primary, [follower] = shop.primary, shop.holding("follower")
    restart_without(shop, primary, reset=follower)
    await_blocked(shop)
    primary.power_on()
    shop.settle()
    assert shop.primary == primary


def accept_old_follower(shop: Shop) -> None:
    primary, [follower] = shop.primary, shop.holding("follower")
    restart_without(shop, primary, reset=follower)
    await_blocked(shop)
    shop.any.pryvd(*shlex.split(REMEDY)[1:])
    tokens = forget_lost_commits(shop)
    primary.power_on()
    require_copy(shop, primary, tokens)


def intact_follower_with_late_primary(shop: Shop) -> None:
    primary, [follower] = shop.primary, shop.holding("follower")
    restart_without(shop, primary)
    shop.history.await_commits(150)
    assert shop.primary == follower
    primary.power_on()


def stop_and_start(shop: Shop) -> None:
    """The comparison with the followers does not mistake a clean stop for an old disk."""
    primary = shop.primary
    shop.any.pryvd("component", "stop", "shop", "--yes")
    shop.any.pryvd("component", "start", "shop")
    shop.settle()
    assert shop.primary == primary


ALL = [old_primary_with_late_follower, intact_primary_with_late_follower, accept_intact_primary, accept_old_primary,
       old_follower_with_late_primary, accept_old_follower, intact_follower_with_late_primary, stop_and_start]
