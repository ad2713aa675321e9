#!/usr/bin/env python3
"""Upgrades shops with SQLite and PostgreSQL to versions that succeed, fail, crash or hang at a random step. Requires root.

Clients write, workers consume an outside queue, and daemons and machines die meanwhile. No confirmed write or consumed message
may be lost, and no version may run on the data of a later one. The seed decides the versions and the deaths, but not their timing.
"""

import argparse
import glob
import itertools
import os
import random
import signal
import threading
import time
from collections import Counter
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait
from typing import Any

from shops import IMAGES, STEPS, Machine, Queue, Shop, Site, call, open_site, say, until

# 'answer' and 'consume' fail after they have confirmed a write or a message.
ENDINGS = {"succeed": 6, "fail": 5, "crash": 4, "hang": 1, "answer": 2, "consume": 2}
NEW_IMAGE_SHARE = 0.1
WORKER_PAUSE = 180
MAX_SECONDS_OFF = 30


class Run:
    def __init__(self, site: Site, options: argparse.Namespace) -> None:
        self.site, self.options = site, options
        self.outcomes: Counter[str] = Counter()
        self.deaths: Counter[str] = Counter()
        self.has_ended, self.turns = threading.Event(), itertools.count()
        self.last_start = time.monotonic() + 60 * options.minutes

    def create(self, number: int) -> Shop:
        shop = Shop(self.site, f"shop{number}", has_postgres=number % 2 == 1, worker_pause=WORKER_PAUSE)
        # Half of the restore points are snapshots on the node. A version fails sooner than after five minutes or five crashes.
        shop.web["x-pryvd"] = {"restart": {"loop_crashes": 2}}
        shop.options = {"update": {"deadline": "60s"}} | ({"standby": "none"} if number % 4 >= 2 else {})
        return shop.create()

    def takes_turn(self) -> bool:
        return next(self.turns) + self.outcomes["halted"] < self.options.upgrades and time.monotonic() < self.last_start

    def upgrade_often(self, shop: Shop) -> None:
        chance, serving, outcome = random.Random(f"{self.options.seed} {shop.name}"), 1, ""
        while not self.has_ended.is_set() and (outcome == "halted" or self.takes_turn()):
            [ending] = chance.choices(self.options.endings, [ENDINGS[name] for name in self.options.endings])
            step, has_new_image = chance.randint(1, STEPS), chance.random() < NEW_IMAGE_SHARE
            if has_new_image:
                shop.web["image"] = IMAGES[shop.web["image"] == IMAGES[0]]
            ending = "succeed" if outcome == "halted" else ending
            started = time.monotonic()
            outcome, update = self.upgrade(shop, ending, step)
            self.outcomes[outcome] += 1
            cause = f" ({update.get('reason', '').split('; ')[-1]})" if outcome == "halted" else ""
            say(f"{shop.name} version {shop.version}: {ending} at step {step}: {outcome} after {time.monotonic() - started:.0f} s{cause}")
            serving = shop.version if outcome == "done" else serving
            if outcome != "halted":
                shop.verify(serving)
        shop.is_closed.set()

    def upgrade(self, shop: Shop, ending: str, step: int) -> tuple[str, dict[str, Any]]:
        before = int(until("the cluster answers", shop.read, interval=1)["version"])
        shop.write_file(ending, step)

        def is_deployed() -> bool:
            # A command whose daemon has died may have been carried out.
            return int(shop.read().get("version", 0)) > before or shop.pryvd("up", shop.file, "--yes", "--detach").returncode == 0

        def find_outcome() -> tuple[str, dict[str, Any]] | None:
            component = shop.read()
            update = component.get("update") or {}
            if int(component.get("version", 0)) <= before:
                return None
            if update.get("state") == "rolled_back":
                return "returned" if "data returns" in update["reason"] else "rolled back", update
            if update.get("kept") and ending != "succeed":
                return "halted", update
            # A version that fails after it has answered may have been healthy for long enough.
            return None if update else ("done" if ending == "succeed" else "halted", update)

        until(f"{shop.name} is deployed", is_deployed, seconds=300, interval=3)
        return until(f"the update to version {shop.version} of {shop.name} ends", find_outcome, seconds=400, interval=1)

    def cause_deaths(self) -> None:
        chance = random.Random(self.options.seed)
        while not self.has_ended.wait(self.options.death_interval * chance.uniform(0.5, 1.5)):
            # Each kind comes in turn, so that a short run has all.
            kind = ("daemon", "leader", "machine")[self.deaths.total() % 3]
            machine = chance.choice(self.site.machines)
            machine = until("there is a leader", self.find_leader) if kind == "leader" else machine
            say(f"the {kind} dies: {machine.name}")
            self.deaths[kind] += 1
            if kind == "machine":
                machine.cut_power()
                self.has_ended.wait(chance.uniform(0, MAX_SECONDS_OFF))
                machine.power_on()
            else:
                pids = machine.find(f"run --name {machine.name}")
                for pid in pids:
                    os.kill(pid, signal.SIGKILL)
                until("the daemon has exited", lambda: not any(glob.glob(f"/proc/{pid}/task/*/fd/*") for pid in pids))
                machine.start_daemon()
            until("the daemon is back", lambda: "members" in call(machine, "Cluster/GetStatus"), interval=1)

    def find_leader(self) -> Machine | None:
        leader = self.site.ask("Cluster/GetStatus").get("leader")
        return next((machine for machine in self.site.machines if machine.name == leader), None)

    def play(self) -> None:
        with ThreadPoolExecutor(self.options.shops + 1) as pool:
            shops = list(pool.map(self.create, range(self.options.shops)))
            upgrades = [pool.submit(self.upgrade_often, shop) for shop in shops]
            deaths = [pool.submit(self.cause_deaths)] if self.options.death_interval else []
            finished, _ = wait(upgrades, return_when=FIRST_EXCEPTION)
            self.has_ended.set()
            for error in filter(None, (task.exception() for task in finished)):
                say(f"FAILED: {error}")
            for task in [*finished, *deaths]:
                task.result()
        writes, messages = sum(len(shop.confirmed) for shop in shops), sum(map(len, Queue.consumed.values()))
        say(f"{self.outcomes.total()} upgrades {dict(self.outcomes)}, deaths {dict(self.deaths)}: all {writes} writes and {messages} messages exist")
        assert self.outcomes["returned"] >= self.outcomes.total() // 10, "too few failed upgrades have returned with their data"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=int(os.environ.get("SEED") or 1))
    parser.add_argument("--upgrades", type=int, default=200)
    parser.add_argument("--minutes", type=float, default=float("inf"), help="begin no upgrade after this time")
    parser.add_argument("--shops", type=int, default=8)
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--endings", nargs="+", default=list(ENDINGS), choices=list(ENDINGS))
    parser.add_argument("--death-interval", type=int, default=90, help="average seconds between deaths, or 0 for none")
    options = parser.parse_args()
    with open_site(options.nodes) as site:
        Run(site, options).play()


if __name__ == "__main__":
    main()
