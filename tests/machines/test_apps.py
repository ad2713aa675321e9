"""Gitea (PostgreSQL and files) and WordPress (MariaDB and files) on the README's installation, on ext4.

No setting of pryvd is changed, and both users write throughout. story/exceptions.py lists what differs from a real installation.
STEPS="pulled_plug reboots" runs only these steps after the first day. With "upgrade", both start on the previous release.
The compose files are those of the applications' manuals with a host name. With REPLICAS=1, or a step that needs an archive or the
previous release, they also ask for continuous standbys and for replicas of PostgreSQL.
TIME_LIMITS=1 also checks how long a failover takes, and how many requests fail during planned work.
"""

import concurrent.futures
import contextlib
import dataclasses
import datetime
import os
import re
import time
from collections.abc import Callable

import lab
from apps.site import APPS, HOST_NAMES, Outcome, Site, Write
from scenario import CHECKS_TIME_LIMITS, Scenario
from story import manual
from story.stage import REPOSITORY, save_journals, timestamp, until
from visitors import internet

# The reboots complete the upgrade: until then, the guards of the previous release start the containers.
STEPS = ["upgrade", "reboots", "restart", "failover_drill", "pulled_plug", "pulled_plug", "pulled_plug", "drain", "broken_update",
         "deleted_issue", "drill", "loss_of_all_machines"]
STEPS_WITH_REPLICAS = {"upgrade", "deleted_issue", "drill", "loss_of_all_machines"}
PLANNED_STEPS = {"restart", "failover_drill", "reboots"}

# The share of the requests to an application that may fail during all planned steps together.
FAILED_REQUESTS = 0.01

# All times are in seconds.
FAILOVER = 10
BACK_AFTER_PLUG = 15
# Requests count for a step until this long after its end, in case a command reports success too early.
SETTLING = 5
LOST_WITH_ALL_MACHINES = 300
# How much earlier than requested a restore may end without asking.
RESTORE_TOLERANCE = 60


@dataclasses.dataclass(frozen=True)
class Allowed:
    """The harm that a step may do. By default, nothing that was acknowledged is lost, and every row has its file."""

    lost_between: tuple[float, float] = (0, 0)
    # The applications whose database may be newer than their files.
    broken: tuple[str, ...] = ()
    # The time, beyond the application's own start, until writes succeed again.
    outage: float = float("inf")


class Apps(Scenario):
    SUITE = "apps"
    PREREQUISITES = {"pulled_plug": "restart"}

    def test_real_applications_survive_their_bad_days(self) -> None:
        self.choose_steps(STEPS)
        self.has_replicas = os.environ.get("REPLICAS") == "1" or not STEPS_WITH_REPLICAS.isdisjoint(self.steps)
        self.planned_steps_left = sum(step in PLANNED_STEPS for step in self.steps)
        self.planned_requests: dict[str, list[Write]] = {app: [] for app in APPS}
        with contextlib.ExitStack() as cleanup:
            self.site = Site(cleanup)
            self.laptop = self.site.laptop
            self.unplugged: list[str] = []
            self.own_start = dict.fromkeys(APPS, 0.0)
            self.release = "1"
            try:
                self.play_steps(self.play)
            except Exception:
                self.save_evidence()
                raise

    def play(self, step: Callable[[], Allowed]) -> list[str]:
        self.started = time.time()
        self.start_delays: list[float] = []
        self.back_after: dict[str, float] = {}
        allowed = step()
        ended = time.time()
        found = [line for machine in self.site.machines if machine.is_on for line in machine.fatal_lines("pryvd*")]
        for app, outcome in self.site.finish_step(self.started).items():
            lost_for = max(write.answered for write in outcome.lost) - min(write.answered for write in outcome.lost) if outcome.lost else 0
            self.measured(f"{step.__name__}, {app}", f"{time.time() - self.started:.0f} s, longest outage {outcome.outage:.1f} s, "
                          f"{len(outcome.lost)} writes of {lost_for:.1f} s lost, {len(outcome.broken)} rows without their file")
            if step.__name__ == "restart":
                self.own_start[app] = outcome.outage
            found += [f"{app}: {text}" for text in self.violations_of(app, allowed, outcome)]
        if CHECKS_TIME_LIMITS:
            found += [f"the containers started after {delay:.1f} s" for delay in self.start_delays if delay > FAILOVER]
            found += [f"{app}: back after {delay:.1f} s" for app, delay in self.back_after.items() if delay > BACK_AFTER_PLUG]
        return found + self.check_requests(step.__name__, ended)

    def check_requests(self, step: str, ended: float) -> list[str]:
        """The previous release holds no requests, and none are held for a replicated database that has died."""
        if "upgrade" in self.steps or not (step in PLANNED_STEPS or (step == "pulled_plug" and not self.has_replicas)):
            return []
        found = []
        self.planned_steps_left -= step in PLANNED_STEPS
        for app in APPS:
            requests = self.site.requests(app, self.started, ended + SETTLING)
            self.assertTrue(requests, f"{app} got no request")
            self.measured(f"{step}, {app}", f"{sum(bool(request.error) for request in requests)} of {len(requests)} requests failed")
            if early := [request for request in requests if request.lacked_database]:
                found.append(f"{app}: {len(early)} requests reached it while its database was not ready, such as {early[0]}")
            if step in PLANNED_STEPS:
                self.planned_requests[app] += requests
                if CHECKS_TIME_LIMITS and self.planned_steps_left == 0:
                    found += self.check_planned_requests(app)
        return found

    def check_planned_requests(self, app: str) -> list[str]:
        requests = self.planned_requests[app]
        failed = [request for request in requests if request.error]
        share = f"{len(failed)} of {len(requests)} requests failed"
        self.measured(f"planned steps, {app}", share)
        return [f"{app}: {share} in the planned steps, such as {failed[0]}"] if len(failed) > FAILED_REQUESTS * len(requests) else []

    def violations_of(self, app: str, allowed: Allowed, outcome: Outcome) -> list[str]:
        found = []
        if CHECKS_TIME_LIMITS and outcome.outage > allowed.outage + self.own_start[app]:
            found.append(f"writes failed for {outcome.outage:.1f} s, and {allowed.outage + self.own_start[app]:.1f} s are allowed")
        start, end = allowed.lost_between
        if lost := [write for write in outcome.lost if write.answered < start or write.sent > end]:
            found.append(f"{len(lost)} writes are lost that should be safe; the first was {start - lost[0].answered:.1f} s too early: {lost[0]}")
        if outcome.broken and app not in allowed.broken:
            found.append(f"these files do not open: {outcome.broken}")
        return found

    def first_day(self) -> Allowed:
        if self.has_replicas:
            self.install_with_replicas()
        else:
            self.install_in_four_commands()
        self.site.create_accounts()
        self.site.start_users()
        self.started = time.time()
        if not self.has_replicas:
            self.assert_protected()
        return Allowed()

    def install_in_four_commands(self) -> None:
        authority = [word.replace("--", "--https-", 1) for word in self.site.authority_options]
        protections = ["--https", "ops@example.com", *authority, "--backups", REPOSITORY, "--notify", self.site.start_receiver()]
        created = self.laptop.pryvd(*manual.CREATE, *protections, "--yes")
        self.assertEqual(["dns", "maintenance", "up"], re.findall(r"^  pryvd (\w+)", created.partition("Next steps:")[2], re.M), created)
        self.site.delegate(manual.ENABLE_DNS[-1], self.laptop.json(*manual.ENABLE_DNS, "--yes")["records"])
        for app in APPS:
            self.apply(app, manual.FIRST_DEPLOY)

    def assert_protected(self) -> None:
        def has_no_alert() -> bool:
            if alerts := self.laptop.json("status")["alerts"]:
                raise lab.Failed(str(alerts))
            return True

        self.wait_for_standbys()
        addresses = [machine.address for machine in self.site.machines]
        until("visitors get all addresses", lambda: all(internet.resolve(self.laptop, host) == addresses for host in HOST_NAMES.split()))
        self.laptop.pryvd("notify", "test", "ops")
        until("the receiver gets a notification", (self.laptop.home / "notifications.jsonl").exists)
        until("the status has no alert", has_no_alert, patience=300, pace=3)

    def install_with_replicas(self) -> None:
        for app in APPS:
            self.site.edit(app, "\nx-pryvd:\n", "\nx-pryvd:\n  standby: continuous\n")
        self.site.edit("gitea", "    image: postgres:15\n", "    image: postgres:15\n    x-pryvd: { replicas: 3 }\n")
        if "upgrade" in self.steps:
            self.laptop.install("released")
        self.laptop.pryvd(*manual.CREATE, "--yes")
        self.laptop.pryvd(*manual.ENABLE_HTTPS, *self.site.authority_options, "--yes")
        for app in APPS:
            self.apply(app)
        self.laptop.pryvd(*manual.SET_UP_BACKUPS, REPOSITORY)

    def upgrade(self) -> Allowed:
        """Installs this release, which takes over the continuous standbys of the previous one."""
        self.laptop.install("new")
        self.laptop.pryvd(*manual.UPGRADE, "--yes")
        for app in APPS:
            self.apply(app)
        self.wait_for_standbys(mirrored=False)
        return Allowed()

    def restart(self) -> Allowed:
        """Measures how long the applications need to start."""
        for app in APPS:
            self.laptop.pryvd("component", "restart", f"{app}/0", "--yes")
        return Allowed()

    def failover_drill(self) -> Allowed:
        for app in APPS:
            self.wait_for_standbys()
            self.laptop.pryvd(*(word.replace("shop", app) for word in manual.FAILOVER_DRILL), "--yes")
        return Allowed()

    def pulled_plug(self) -> Allowed:
        """Switches off the next machine, beginning with one that has files, and switches it on when both users write again."""
        self.wait_for_standbys()
        homes = [self.site.instance(app)["node"] for app in APPS]
        machine = min(self.site.machines, key=lambda item: (self.unplugged.count(item.name), -homes.count(item.name)))
        self.unplugged.append(machine.name)
        self.started = time.time()
        self.site.provider.pull_the_plug(machine)
        unplugged = time.time()
        self.site.wait_for_uploads(unplugged)
        for app in APPS:
            self.back_after[app] = self.site.first_answer(app, unplugged) - self.started
            self.measured(f"failover, {app}", f"visitors get an answer after {self.back_after[app]:.1f} s")
        for app, home in zip(APPS, homes):
            if home == machine.name:
                self.start_delays.append(self.site.containers_started(app) - self.started)
                self.measured(f"failover, {app}", f"the containers run after {self.start_delays[-1]:.1f} s")
        self.site.provider.power_on(machine)
        return Allowed(outage=FAILOVER)

    def reboots(self) -> Allowed:
        self.wait_for_standbys(mirrored=False)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            roll = pool.submit(self.laptop.pryvd, *manual.REBOOT, "--yes")
            while concurrent.futures.wait([roll], timeout=0.2).not_done:
                self.site.provider.complete_reboots()
            roll.result()
        return Allowed()

    def drain(self) -> Allowed:
        self.wait_for_standbys()
        node = self.site.instance("blog")["node"]
        self.laptop.pryvd(*manual.DRAIN, node, "--yes")
        self.assertNotEqual(node, self.site.instance("blog")["node"])
        self.laptop.pryvd(*manual.UNDRAIN, node)
        return Allowed()

    def broken_update(self) -> Allowed:
        """Deploys a good version of both applications, and then a version of WordPress that exits."""
        self.release = "2"
        for app in APPS:
            self.site.edit(app, 'RELEASE: "1"', 'RELEASE: "2"')
            self.apply(app)
        self.site.edit("blog", 'RELEASE: "2"', 'RELEASE: "3"')
        self.site.edit("blog", "    image: wordpress:6.1\n", '    image: wordpress:6.1\n    command: ["false"]\n')
        self.assertIn("rolled back", self.apply("blog", code=1))
        self.site.wait_for_uploads(time.time())
        self.assert_release()
        return Allowed()

    def deleted_issue(self) -> Allowed:
        self.wait_for_standbys()
        self.wait_for_archive(0)
        before = int(time.time())
        self.site.gitea("DELETE", "repos/ana/notes/issues/1")
        self.wait_for_archive(before)
        restore = [word.replace("shop", "gitea") for word in manual.RESTORE_AT]
        self.laptop.pryvd(*restore, datetime.datetime.fromtimestamp(before).strftime("%F %T"), "--yes")
        restored = time.time()
        until("the issue is back", lambda: self.site.gitea("GET", "repos/ana/notes/issues/1"))
        self.site.check_all_files()
        return Allowed(lost_between=(before - RESTORE_TOLERANCE, restored))

    def drill(self) -> Allowed:
        self.wait_for_archive(time.time())
        self.wait_for_backups()
        spare = self.site.provider.install(4)
        self.laptop.pryvd(*(word.replace("spare", spare.name) for word in manual.DRILL), "--yes")
        for service in ("blog/wordpress", "gitea-drill/server"):
            self.assertEqual(self.release, self.laptop.pryvd("--context", "prod-drill", "exec", service, "--", "sh", "-c", "echo $RELEASE").strip())
        self.site.provider.pull_the_plug(spare)
        return Allowed()

    def loss_of_all_machines(self) -> Allowed:
        """Nobody has made a backup by hand, and there has been no night yet."""
        self.wait_for_archive(time.time())
        for machine in self.site.machines:
            self.site.provider.pull_the_plug(machine)
        lost = time.time()
        self.site.rent(4, 5, 6)
        self.laptop.pryvd(*manual.RESTORE_CLUSTER, "--yes")
        self.site.wait_for_uploads(time.time())
        self.assert_release()
        self.site.check_all_files()
        return Allowed(lost_between=(lost - LOST_WITH_ALL_MACHINES, lost), broken=("gitea",))

    def apply(self, app: str, command: tuple[str, ...] = manual.APPLY, code: int = 0) -> str:
        self.laptop.folder = self.laptop.home / app
        try:
            return self.laptop.pryvd(*command, "--yes", code=code)
        finally:
            self.laptop.folder = self.laptop.home

    def assert_release(self) -> None:
        for service in ("blog/wordpress", "gitea/server"):
            self.assertEqual(self.release, self.laptop.pryvd("exec", service, "--", "sh", "-c", "echo $RELEASE").strip())

    def wait_for_standbys(self, mirrored: bool = True) -> None:
        """Waits until both standbys are current, and a replicated database has its followers."""
        since = time.time()

        def is_ready(app: str) -> bool:
            standby = self.site.instance(app)["standby"]
            return bool(standby and standby["moment"] and timestamp(standby["moment"]) > since and (standby["in_sync"] or not mirrored))

        until("both standbys are current", lambda: all(map(is_ready, APPS)), patience=300)
        if not self.has_replicas:
            return
        replicas = lambda: self.laptop.json("component", "show", "gitea")["component"]["instances"]
        until("both followers are in sync", lambda: [item["in_sync"] and not item["missing"] for item in replicas() if item["role"] == "follower"] == [True, True])

    def wait_for_backups(self) -> None:
        def have_ended() -> bool:
            states = [job["state"] for job in self.laptop.json("job", "list")["jobs"] if job["kind"] == "backup"]
            return bool(states) and "running" not in states

        until("the backups have ended", have_ended, patience=300, pace=3)

    def wait_for_archive(self, moment: float) -> None:
        def is_archived() -> bool:
            return any(copy["role"] == "archive" and timestamp(copy["time"]) > moment for copy in self.laptop.json("data", "list", "gitea/db")["copies"])

        until("the WAL is archived", is_archived, pace=3)

    def save_evidence(self) -> None:
        folder = lab.OUT / "apps-logs"
        save_journals(self.site.lab, folder)
        commands = "pryvd status; pryvd component list; pryvd job list; pryvd event list --limit 1000; pryvd logs blog -t; pryvd logs gitea -t"
        self.laptop.run("sh", "-c", f"cp *.jsonl {folder}; ({commands}) >{folder}/cluster.log 2>&1; true")
        print(f"The logs are in {folder}.", flush=True)
