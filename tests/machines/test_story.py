"""The tutorial's installation runs examples/shop through its bad days, while a customer orders.

The operator types the commands of the tutorial and the guides on a laptop (story/manual.py).
story/exceptions.py lists what differs from a real installation.
STEPS="deploy reboots" runs only these steps after the first day, and TRANSCRIPT=1 prints each command with its output
and saves the logs. TIME_LIMITS=1 also checks how long each outage lasts.
With "upgrade", the shop starts on the previous release with a standby, and the steps from "reboots" on need "replicas" first.
STEPS=random_reboots reboots all machines ROUNDS times, in an order that SEED fixes.
"""

import concurrent.futures
import contextlib
import dataclasses
import datetime
import os
import random
import re
import shutil
import time
from collections.abc import Callable

import lab
from on_machines import seconds_since
from scenario import CHECKS_TIME_LIMITS, Scenario
from story import manual
from story.customer import INTERVAL, longest_outage
from story.previews import Previews
from story.provider import MEMORY_GROUPS
from story.reboots import Ledger, reboot_all
from story.stage import REPOSITORY, Outcome, Stage, timestamp, until
from story.team import Team

STEPS = ["upgrade", "network_outage", "replicas", "failing_orders", "rehearsal", "network_outage", "reboots", "staging", "key_rotation",
         "dropped_table", "failing_daemons", "overload", "deploy_with_previews", "pulled_plug", "pulled_plug", "pulled_plug", "replacement",
         "loss_of_all_machines"]

# All times are in seconds.
NETWORK_OUTAGE = 12
DAEMON_OUTAGE = int(os.environ.get("DAEMON_OUTAGE", "600"))
OVERLOAD = 90
# The longest time until a commit is in the backup repository.
ARCHIVE_DELAY = 60
# The time from the first order that a bad version fails until its rollback starts.
BAD_VERSION = 30
# The time in which the shop's five containers must stop and start.
RESTART = 30
# The time in which a follower and the project must take over from a lost machine.
FAILOVER = 15
# The longest outage during planned work, and the time for which requests may fail in all of it.
PLANNED_OUTAGE, PLANNED_FAILURES = 3, 1
# The time from the end of 'cluster restore' until the shop serves again.
REBUILD = 45


@dataclasses.dataclass(frozen=True)
class Allowed:
    """The harm that a step may do to the customer. By default, no request fails and no order is lost."""

    # The number of failed requests, as the time in which the customer sends that many.
    failures_for: float = 0
    # The longest time without a confirmed order.
    outage: float = float("inf")
    # Orders that were placed in this interval may be lost.
    lost_between: tuple[float, float] = (0, 0)


class Story(Scenario):
    SUITE = "story"
    PREREQUISITES = {"replicas": "upgrade", "replacement": "pulled_plug"}

    def test_the_shop_survives_its_bad_days(self) -> None:
        self.choose_steps(STEPS, others=("deploy", "random_reboots"))
        with contextlib.ExitStack() as cleanup:
            self.stage = Stage(cleanup)
            self.laptop = self.stage.laptop
            self.team = Team(self.stage, self)
            self.unplugged: list[str] = []
            self.running_previews: Previews | None = None
            try:
                self.play_steps(self.play)
            except Exception:
                self.stage.save_evidence()
                raise
            if os.environ.get("TRANSCRIPT"):
                self.stage.save_evidence()

    def play(self, step: Callable[[], Allowed]) -> list[str]:
        start = time.monotonic()
        allowed = step()
        outcome = self.stage.finish_step()
        self.team.check_audit()
        self.laptop.alerts()
        self.measured(step.__name__, f"{seconds_since(start):.0f} s, {len(outcome.orders)} requests, {len(outcome.failed)} failed, "
                                     f"longest outage {longest_outage(outcome.orders):.1f} s, {len(outcome.lost)} orders lost")
        crashes = [line for machine in self.stage.machines if machine.is_on for line in machine.fatal_lines("pryvd*")]
        return violations_of(allowed, outcome) + crashes

    def first_day(self) -> Allowed:
        if "upgrade" in self.steps:
            self.laptop.install("released")
            self.stage.use_standby()
        self.laptop.pryvd(*manual.CREATE, "--yes")
        self.laptop.pryvd(*manual.ENABLE_HTTPS, *self.stage.authority_options, "--yes")
        self.laptop.folder = self.stage.project
        output = self.apply(manual.APPLY if "upgrade" in self.steps else manual.FIRST_DEPLOY)
        if "upgrade" not in self.steps:
            self.assertLessEqual(len(output.splitlines()), 25, output)
        self.laptop.pryvd(*manual.SET_UP_BACKUPS, REPOSITORY)
        self.stage.wait_until_served()
        self.stage.customer.start()
        return Allowed()

    def upgrade(self) -> Allowed:
        started = self.database_start()
        self.laptop.install("new")
        self.laptop.folder = self.laptop.home
        self.laptop.interrupt([*manual.UPGRADE, "--yes"], ": runs ")
        result = self.laptop.json(*manual.UPGRADE, "--yes")
        self.assertEqual(2, len(result["upgraded"]))
        self.laptop.pryvd("snapshot", "inspect", result["snapshot"])
        self.laptop.folder = self.stage.project
        version = re.split("[-+]", self.laptop.json("version")["version"])[0]
        self.assertEqual([version] * 3, [node["version"] for node in self.laptop.json("node", "list")["nodes"]])
        self.assertEqual(started, self.database_start(), "the database restarted")
        return Allowed()

    def replicas(self) -> Allowed:
        """Replaces the standby with replicas of the database, and marks Redis as a cache."""
        self.stage.use_replicas()
        self.apply()
        self.stage.wait_for_followers()
        return Allowed(failures_for=RESTART, outage=RESTART)

    def deploy_with_previews(self) -> Allowed:
        """Three previews are deployed at the same time as the first version. They run until a machine has been lost."""
        self.running_previews = Previews(self.stage, self)
        return self.deploy()

    def deploy(self) -> Allowed:
        """Deploys a version with a migration, and then a version that crashes."""
        web = self.stage.project / "app/web.py"
        good = web.read_text().replace('VERSION = "1"', 'VERSION = "2"')
        web.write_text(good)
        (self.stage.project / "app/migrations/002.sql").write_text("alter table orders add column note text;")
        if self.running_previews:
            self.running_previews.deploy_beside(self.apply)
        else:
            self.apply()
        self.assertIn("note", self.columns())
        web.write_text("import a_missing_module\n" + good)
        self.assertIn("a_missing_module", self.apply(code=1))
        web.write_text(good)
        self.assertEqual({"2"}, {answer["version"] for answer in self.stage.wait_until_served()})
        return Allowed()

    def failing_orders(self) -> Allowed:
        """Deploys a version that passes its health check and fails every order."""
        web = self.stage.project / "app/web.py"
        good = web.read_text()
        web.write_text(good.replace("insert into orders", "insert into no_such_table"))
        self.assertRegex(self.apply(code=1), r"% .* got a server error .* against .* %")
        web.write_text(good)
        first_failure = min(order.sent for order in self.stage.customer.orders() if "no_such_table" in order.error)
        rollback = max(self.laptop.json("component", "history", "shop")["versions"], key=lambda version: version["version"])
        if CHECKS_TIME_LIMITS:
            self.assertLess(timestamp(rollback["time"]) - first_failure, BAD_VERSION)
        return Allowed(failures_for=BAD_VERSION)

    def rehearsal(self) -> Allowed:
        """The first migration fails only on a table that has rows."""
        migration = self.stage.project / "app/migrations/003.sql"
        migration.write_text("alter table orders add column price int not null;")
        failure = self.apply(manual.REHEARSE, code=1)
        self.assertIn("contains null values", failure)
        self.assertNotIn("pryvd logs shop-rehearsal", failure)
        migration.write_text("alter table orders add column price int not null default 0;")
        self.apply(manual.REHEARSE)
        migration.unlink()
        self.assertNotIn("price", self.columns())
        self.assertNotIn("rehearsal", self.laptop.pryvd("component", "list"))
        return Allowed()

    def network_outage(self) -> Allowed:
        """A primary stops when it is cut off, because it could be replaced. A database with a standby keeps running."""
        started, has_replicas = self.database_start(), bool(self.stage.replicas("primary"))
        self.stage.provider.separate(self.stage.machines)
        time.sleep(NETWORK_OUTAGE)  # This is the duration of the fault, not a wait for a condition.
        self.stage.provider.repair_network()
        self.stage.wait_until_healthy()
        if not has_replicas:
            self.assertEqual(started, self.database_start(), "the database restarted")
        return Allowed(failures_for=NETWORK_OUTAGE + RESTART)

    def reboots(self) -> Allowed:
        self.stage.wait_for_followers()
        rebooted = []
        with concurrent.futures.ThreadPoolExecutor() as pool:
            roll = pool.submit(self.laptop.pryvd, *manual.REBOOT, "--yes")
            while concurrent.futures.wait([roll], timeout=0.2).not_done:
                rebooted += self.stage.provider.complete_reboots()
            roll.result()
        self.assertCountEqual([machine.name for machine in self.stage.machines], rebooted)
        return Allowed(failures_for=PLANNED_FAILURES, outage=PLANNED_OUTAGE)

    def random_reboots(self) -> Allowed:
        """The shop is down meanwhile, but neither its database nor a mirrored project loses a write."""
        chance, ledger = random.Random(int(os.environ.get("SEED") or 1)), Ledger(self.stage)
        ledger.wait_until_protected()
        for number in range(int(os.environ.get("ROUNDS") or 1)):
            self.stage.wait_for_followers()
            start, events = time.monotonic(), reboot_all(self.stage, chance)
            node = ledger.wait_until_protected()
            self.assertEqual(([], []), (ledger.lost(), self.stage.finish_step().lost), events)
            confirmed = sum(not order.error for order in self.stage.customer.orders())
            self.measured(f"round {number + 1}", f"{seconds_since(start):.0f} s; {events}; the ledger is on {node}; "
                                                 f"none of {len(ledger.acknowledged())} entries and {confirmed} orders lost")
        return Allowed(failures_for=RESTART)

    def failing_daemons(self) -> Allowed:
        """Two daemons hang, then all crash, and then all stay stopped. The machines and their network are fine."""
        def systemctl(machines: list[lab.Machine], *words: str) -> None:
            for process in [machine.start("systemctl", *words, "pryvd") for machine in machines]:
                process.communicate(timeout=120)

        machines = self.stage.machines
        self.stage.wait_for_followers()
        started = self.database_start()
        others = [machine for machine in machines if machine.name != self.stage.replicas("primary")[0]["node"]]
        systemctl(others, "kill", "--kill-whom=main", "--signal=STOP")
        time.sleep(8)  # These are the durations of the faults, not waits for a condition.
        systemctl(others, "kill", "--kill-whom=main", "--signal=CONT")
        self.stage.wait_until_healthy()
        systemctl(machines, "kill", "--kill-whom=main", "--signal=KILL")
        self.stage.wait_until_healthy()
        systemctl(machines, "stop")
        time.sleep(DAEMON_OUTAGE)
        systemctl(machines, "start")
        self.stage.wait_until_healthy()
        self.assertEqual(started, self.database_start(), "the database restarted")
        return Allowed()

    def overload(self) -> Allowed:
        """Another project keeps all CPUs of every machine busy, and fills its memory again and again."""
        if not MEMORY_GROUPS.exists():
            self.skipTest("The memory limit needs a host with control groups of version 1.")
        self.stage.wait_for_followers()
        started, since = self.database_start(), time.time()
        hog = shutil.copytree(lab.HERE / "story/hog", self.laptop.home / "hog")
        self.laptop.pryvd("component", "apply", str(hog / "compose.yaml"), "--yes")
        counters = [self.stage.provider.limit_memory(machine, "/hog.py") for machine in self.stage.machines]
        time.sleep(OVERLOAD)  # This is the duration of the fault, not a wait for a condition.
        self.assertNotIn(0, [count_kills() for count_kills in counters], "the service never ran out of memory")
        self.laptop.pryvd("component", "delete", "hog", "--purge", "--yes")
        events = [event for event in self.laptop.json("event", "list", "--limit", "1000")["events"] if timestamp(event["time"]) > since]
        self.assertFalse([event for event in events if re.search("'state': '(dead|fenced|failed|backoff)'", str(event))])
        self.assertEqual(started, self.database_start(), "the database restarted")
        # The shop competes for the CPUs, so some requests time out.
        return Allowed(failures_for=OVERLOAD / 10)

    def staging(self) -> Allowed:
        self.team.use_staging()
        return Allowed()

    def key_rotation(self) -> Allowed:
        """Also replaces the recovery key, so loss_of_all_machines needs the updated recovery file."""
        started = self.database_start()
        self.team.rotate_keys()
        self.assertEqual(started, self.database_start(), "the database restarted")
        return Allowed()

    def dropped_table(self) -> Allowed:
        """Nobody has made a backup by hand. Only the orders after the chosen second are lost."""
        self.stage.wait_for_archive(0)
        before = int(time.time())
        self.stage.sql("drop table orders")
        dropped = time.time()
        self.stage.wait_for_archive(before)
        self.laptop.pryvd(*manual.RESTORE_AT, datetime.datetime.fromtimestamp(before).strftime("%F %T"), "--yes")
        self.stage.wait_for_followers()
        return Allowed(failures_for=ARCHIVE_DELAY + RESTART, lost_between=(before, dropped))

    def pulled_plug(self) -> Allowed:
        """Switches the previous machine on again, and the next one off. That is the primary's, unless it has had its turn."""
        for machine in self.stage.machines:
            if not machine.is_on:
                self.stage.provider.power_on(machine)
        self.stage.wait_for_followers()
        self.stage.wait_until_healthy()
        self.stage.wait_for_backup_jobs()
        primary, = self.stage.replicas("primary")
        machine = min(self.stage.machines, key=lambda item: (self.unplugged.count(item.name), item.name != primary["node"]))
        self.unplugged.append(machine.name)
        self.stage.provider.pull_the_plug(machine)
        self.stage.wait_until_served()
        self.assertFalse([alert for alert in self.laptop.json("status")["alerts"] if alert["data_loss"]])
        if self.running_previews:
            self.running_previews.check()
            self.running_previews.delete()
            self.running_previews = None
        return Allowed(failures_for=FAILOVER)

    def replacement(self) -> Allowed:
        """Follows pulled_plug. The command runs in the project's folder, which has no package."""
        lost, = (machine for machine in self.stage.machines if not machine.is_on)
        self.stage.machines[self.stage.machines.index(lost)] = self.stage.provider.install(lost.number)
        self.laptop.pryvd(*manual.REPLACE, f"root@{lost.name}", "--yes")
        self.wait_for_voters()
        self.stage.wait_for_followers()
        return Allowed()

    def loss_of_all_machines(self) -> Allowed:
        """The primary leaves a lock in the repository. The new machines have other names and addresses. Nobody has copied the backup key."""
        self.back_up()
        saved = self.stage.wait_for_archive(time.time())
        primary, = self.stage.replicas("primary")
        self.stage.wait_for_upload()
        for machine in sorted(self.stage.machines, key=lambda item: item.name != primary["node"]):
            self.stage.provider.pull_the_plug(machine)
        lost = time.time()
        self.stage.machines = self.stage.provider.rent(4, 5, 6)
        self.laptop.pryvd(*manual.RESTORE_CLUSTER, "--yes")
        restored = time.time()
        self.wait_for_voters()
        self.stage.wait_for_followers()
        self.back_up()
        return Allowed(failures_for=restored - lost + REBUILD, lost_between=(saved, lost))

    def apply(self, command: tuple[str, ...] = manual.DEPLOY, code: int = 0) -> str:
        return self.laptop.pryvd(*command, "--yes", code=code)

    def back_up(self) -> None:
        """Stands in for the nightly backup."""
        self.laptop.pryvd(*manual.BACK_UP)

    def database_start(self) -> str:
        return self.stage.sql("select pg_postmaster_start_time()")

    def columns(self) -> list[str]:
        return self.stage.sql("select column_name from information_schema.columns where table_name = 'orders'").split()

    def wait_for_voters(self) -> None:
        wanted = sorted((machine.name, "voter") for machine in self.stage.machines)
        until("all machines vote", lambda: wanted == sorted((member["name"], member["role"]) for member in self.laptop.json("status")["members"]))


def violations_of(allowed: Allowed, outcome: Outcome) -> list[str]:
    found = []
    downtime = len(outcome.failed) * INTERVAL
    # A step that may fail no request at all must achieve that on any host.
    if downtime > allowed.failures_for and (CHECKS_TIME_LIMITS or not allowed.failures_for):
        found.append(f"requests failed for {downtime} s, and {allowed.failures_for:.0f} s are allowed; the first: {outcome.failed[0]}")
    if CHECKS_TIME_LIMITS and (outage := longest_outage(outcome.orders)) > allowed.outage:
        found.append(f"no order was confirmed for {outage:.1f} s, and {allowed.outage:.0f} s are allowed")
    start, end = allowed.lost_between
    if lost := [order for order in outcome.lost if order.answered < start or order.sent > end]:
        found.append(f"{len(lost)} orders are lost that should be safe; the first: {lost[0]}")
    return found
