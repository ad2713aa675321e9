"""Visitors reach the tutorial's mirrored shop through a delegated name while its machines fail, and the operator rehearses a failover.

STEPS="open_tabs renewal" runs only these steps after the first day. Each step leaves the cluster as it found it.
The steps check times, so they need an otherwise idle host. All times are in seconds.
"""

import concurrent.futures
import contextlib
import os
import re
import shutil
import signal
import time
from collections.abc import Callable, Iterator

import lab
from scenario import Scenario
from story import manual
from story.customer import longest_outage
from story.provider import HOST_NAME
from story.reboots import MAX_SHUTDOWN, Ledger
from story.stage import Stage, until
from visitors import certificates, internet
from visitors.clients import BROWSERS, Tab, Visit, add_computer, add_page, curl, curling

ZONE = manual.ENABLE_DNS[-1]
WILDCARD = f"*.apps.{internet.DOMAIN}"

# Visits must succeed from this long after a pulled plug, and curl is watched for so long.
AFTER_PLUG, PLUG_WATCH = 30, 75
# The same after the failover from a machine that is still on.
AFTER_FAILOVER, FAILOVER_WATCH = 45, 180
FIRMWARE = 10
# The project's check fails for good after about 40 s, and the drill must then hand back.
MAX_FAILED_DRILL = 90


def wait_until(moment: float) -> None:
    """These are the times that the promises name, not waits for a condition."""
    time.sleep(max(0, moment - time.time()))


def last_bad(visits: list[Visit], since: float) -> float:
    """Returns how long after that time the last bad visit started."""
    return max((visit.start - since for visit in visits if not visit.is_good), default=0)


def bad_visits(visits: list[Visit], since: float) -> list[str]:
    counted = [visit for visit in visits if visit.start >= since]
    assert counted, "no visit was made"
    bad = [visit for visit in counted if not visit.is_good]
    return [f"{len(bad)} of {len(counted)} visits failed or were slow, such as {bad[0]} and {bad[-1]}"] if bad else []


class DelegatedShop(Scenario):
    SUITE = "visitors"

    def run_steps(self, steps: list[str]) -> None:
        self.choose_steps(steps, others=(*Drills.STEPS, *Visitors.STEPS))
        self.steps = [step for step in self.steps if step in steps]
        if not self.steps:
            self.skipTest("STEPS names no step of this class")
        with contextlib.ExitStack() as cleanup:
            self.stage = Stage(cleanup, internet.RESOLVER)
            self.laptop = self.stage.laptop
            try:
                self.play_steps(self.play)
            except Exception:
                self.stage.save_evidence()
                raise

    def play(self, step: Callable[[], list[str] | None]) -> list[str]:
        violations = step() or []
        self.settle()
        return violations + [line for machine in self.stage.machines for line in machine.fatal_lines("pryvd*")]

    def measured(self, what: str, value: object) -> None:
        super().measured(what, f"{value} (load {os.getloadavg()[0]:.1f})")

    def first_day(self) -> None:
        add_computer(self.stage.site, self.laptop)
        self.laptop.pryvd(*manual.CREATE, "--yes")
        self.laptop.pryvd(*manual.ENABLE_HTTPS, *self.stage.authority_options, "--yes")
        self.ledger = Ledger(self.stage)
        self.laptop.folder = self.stage.project
        self.stage.mirror_redis()
        add_page(self.stage.project)
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")
        self.laptop.pryvd("var", "set", f"https.hosts={WILDCARD}")
        internet.delegate(self.laptop, self.laptop.json(*manual.ENABLE_DNS, "--yes")["records"])
        until("the certificate is requested again", lambda: self.laptop.pryvd("component", "trigger", "certificates"))
        self.stage.wait_until_served()

    def settle(self) -> None:
        self.stage.wait_until_healthy()
        self.stage.wait_for_followers()
        self.stage.protected_instance()
        self.stage.wait_until_served()
        addresses = [machine.address for machine in self.stage.machines]
        until("visitors get all addresses", lambda: internet.resolve(self.laptop, HOST_NAME) == addresses)
        until("a visit succeeds", lambda: curl(self.laptop).is_good)

    def places(self) -> dict[str, tuple[str, str]]:
        """Returns the node and the role of each instance, except those that the cluster moves by itself."""
        return {item["id"]: (item["node"], item["role"]) for item in self.instances() if not item["id"].startswith(("certificates/", "shop.web/"))}

    def nodes_of_copies(self) -> list[str]:
        return [item["node"] for item in self.instances() if item["id"].startswith("shop.web/")]

    def instances(self) -> list[dict]:
        return [item for component in self.laptop.json("component", "list")["components"] for item in component["instances"]]


class Drills(DelegatedShop):
    STEPS = ["failing_drills", "drill_under_load"]

    def test_a_drill_always_hands_back(self) -> None:
        self.run_steps(self.STEPS)

    def drill_under_load(self) -> list[str]:
        self.ledger.wait_until_protected()
        before = self.places()
        self.stage.customer.start()
        output = self.laptop.pryvd(*manual.FAILOVER_DRILL, "--yes")
        outcome = self.stage.finish_step()
        self.assertIn("A real failure adds", output)
        self.assertEqual(([], before), (outcome.lost, self.places()))
        kinds = [job["kind"] for job in self.laptop.json("job", "list")["jobs"] if "the drill in job" in job["cause"] and "shop" in job["subjects"][0]]
        self.assertEqual(["move", "move", "switchover", "switchover"], sorted(kinds[:4]))
        result = self.laptop.json("component", "show", "shop")["last_drill"]
        self.assertEqual("passed", result["outcome"])
        self.assertIn("Last drill", self.laptop.pryvd("component", "show", "shop"))
        self.measured("the shop's drill", f"{result['message']} {len(outcome.failed)} of {len(outcome.orders)} orders failed, "
                                          f"longest outage {longest_outage(outcome.orders):.1f} s")

        self.laptop.pryvd("component", "failover", "ledger", "--drill", "--yes")
        self.ledger.wait_until_protected()
        self.assertEqual([], self.ledger.lost())
        self.measured("the ledger's drill", f"none of {len(self.ledger.acknowledged())} entries lost")
        return []

    def failing_drills(self) -> None:
        for machine in self.stage.machines:
            machine.run("mkdir", "-p", "/srv/picky")
        folder = shutil.copytree(lab.HERE / "visitors/picky", self.laptop.home / "picky", dirs_exist_ok=True)
        file = folder / "compose.yaml"
        file.write_text(file.read_text().replace("NODES", ", ".join(machine.name for machine in self.stage.machines)))
        self.laptop.pryvd("component", "apply", str(file), "--yes")
        drill = ("component", "failover", "picky", "--drill", "--yes")

        with self.faulty_standby("crash", "failed") as standby:
            self.assertRegex(self.laptop.pryvd(*drill, code=1), f"picky did not become healthy on {standby}: .*code 1")
        with self.faulty_standby("sick", "failed") as standby:
            output = self.laptop.pryvd(*drill, code=1)
            self.assertRegex(output, f"picky did not become healthy on {standby}: .*check")
            self.assertLess(float(re.findall(r"was down for at least ([\d.]+) s", output)[0]), MAX_FAILED_DRILL)
        with self.faulty_standby("error", "failed"):
            self.assertIn("on the standby, the request through the proxy", self.laptop.pryvd(*drill, code=1))
        with self.faulty_standby("hang", "cancelled") as standby:
            # A test that runs in the background inherits an ignored SIGINT.
            process = self.laptop.start("env", "--default-signal=INT", "pryvd", *drill)
            until("the project is on its standby", lambda: self.places()["picky/0"][0] == standby)
            process.send_signal(signal.SIGINT)
            self.assertIn("hands the project back now", process.communicate(timeout=60)[0])
            until("the drill has ended", lambda: self.laptop.json("component", "show", "picky")["last_drill"]["outcome"] == "cancelled")

    @contextlib.contextmanager
    def faulty_standby(self, fault: str, outcome: str) -> Iterator[str]:
        """Afterwards, the project must serve from its own node again."""
        def visit() -> bool:
            return self.laptop.run("curl", "-fsS", "--cacert", self.laptop.home / "root.pem", f"https://picky.{ZONE}/") == ""

        until("the project serves", visit)
        standby = self.stage.machine(self.stage.protected_instance("picky")["standby"]["node"])
        before = self.places()
        standby.write(f"/srv/picky/{fault}", "")
        yield standby.name
        standby.run("rm", f"/srv/picky/{fault}")
        result = self.laptop.json("component", "show", "picky")["last_drill"]
        self.measured(f"a drill with the fault '{fault}'", result["message"])
        self.assertEqual((outcome, before, True), (result["outcome"], self.places(), visit()))


class Visitors(DelegatedShop):
    STEPS = ["pulled_plugs", "open_tabs", "stopped_daemon", "hung_daemon", "partition", "roll", "plain_reboot", "renewal", "new_machine"]

    def test_visitors_reach_the_surviving_machines(self) -> None:
        self.run_steps(self.STEPS)

    def pulled_plugs(self) -> list[str]:
        violations = []
        for machine in self.stage.machines:
            held = sorted(name for name, (node, role) in self.places().items() if node == machine.name and (name == "shop/0" or role == "primary"))
            with curling(self.laptop) as visits, self.unplugged(machine) as pulled:
                wait_until(pulled + AFTER_PLUG)
                with contextlib.ExitStack() as cleanup:
                    tabs = [cleanup.enter_context(contextlib.closing(Tab(self.laptop, browser))) for browser in BROWSERS]
                    pages = [tab.first_visit() for tab in tabs]
                wait_until(pulled + PLUG_WATCH)
            loads = ", ".join(f"{name} loads the page in {page.seconds:.1f} s at {page.start - pulled:.0f} s" for name, page in zip(BROWSERS, pages))
            self.measured(f"the plug of {machine.name} with {held}", f"the last bad curl starts at {last_bad(visits, pulled):.1f} s, {loads}")
            violations += bad_visits(visits + pages, pulled + AFTER_PLUG)
            self.settle()
        return violations

    def open_tabs(self) -> None:
        """No time is promised for a tab that is connected to the machine. The manual states what was measured."""
        for browser in BROWSERS:
            with contextlib.closing(Tab(self.laptop, browser)) as tab:
                tab.first_visit()
                until("the tab asks again", lambda: len(tab.visits()) > 3)
                address = tab.address()
                with self.unplugged(next(machine for machine in self.stage.machines if machine.address == address)) as pulled:
                    def has_recovered() -> bool:
                        later = sorted((visit for visit in tab.visits() if visit.start > pulled), key=lambda visit: visit.start)
                        return len(later) > 15 and all(visit.is_good for visit in later[-15:])

                    until(f"the tab of {browser} works again", has_recovered, patience=1200)
                    self.measured(f"an open tab of {browser}", f"the last bad request starts at {last_bad(tab.visits(), pulled):.0f} s")
            self.settle()

    def stopped_daemon(self) -> list[str]:
        return self.fail_over("a stopped daemon", lambda machine: machine.run("systemctl", "stop", "pryvd"), lambda machine: machine.run("systemctl", "start", "pryvd"))

    def hung_daemon(self) -> list[str]:
        """systemd's watchdog would end the hang after 30 s."""
        def hang(machine: lab.Machine) -> None:
            machine.run("systemctl", "service-watchdogs", "no")
            machine.run("systemctl", "kill", "--kill-whom=main", "--signal=STOP", "pryvd")

        def end(machine: lab.Machine) -> None:
            self.assertIn("T", machine.run("ps", "-o", "stat=", machine.pid()).stdout)
            machine.run("systemctl", "kill", "--kill-whom=main", "--signal=KILL", "pryvd")
            machine.run("systemctl", "service-watchdogs", "yes")

        return self.fail_over("a hung daemon", hang, end)

    def partition(self) -> list[str]:
        return self.fail_over("a partition", self.stage.provider.cut_off, lambda _: self.stage.provider.reconnect())

    def fail_over(self, fault: str, begin: Callable[[lab.Machine], object], end: Callable[[lab.Machine], object]) -> list[str]:
        """The fault leaves the machine's proxy running, and a copy of 'web' that cannot reach the new primary."""
        def has_left() -> bool:
            instances = other.json("component", "show", "shop")["component"]["instances"]
            return all(item["node"] != home.name and item["state"] == "healthy" for item in instances if item["id"] == "shop/0" or item["role"] == "primary")

        copies = self.nodes_of_copies()
        if self.stage.protected_instance()["node"] not in copies:
            self.laptop.pryvd("component", "move", "shop", "--to", copies[0])
        home = self.stage.machine(self.stage.protected_instance()["node"])
        other = next(machine for machine in self.stage.machines if machine is not home)
        if self.stage.replicas("primary")[0]["node"] != home.name:
            self.laptop.pryvd("component", "switchover", "shop/db", "--to", home.name)
        self.settle()
        has_copy = home.name in self.nodes_of_copies()
        with curling(self.laptop) as visits:
            began = time.time()
            begin(home)
            until("the shop has failed over", has_left, patience=300, pace=2)
            failover = time.time()
            wait_until(failover + AFTER_FAILOVER + FAILOVER_WATCH)
        end(home)
        self.measured(f"{fault} {'with' if has_copy else 'without'} a copy", f"failover after {failover - began:.0f} s, the last bad one of {len(visits)} curls starts at {last_bad(visits, began):.0f} s")
        return bad_visits(visits, failover + AFTER_FAILOVER)

    def roll(self) -> list[str]:
        rebooted = []
        with curling(self.laptop) as visits, concurrent.futures.ThreadPoolExecutor() as pool:
            roll = pool.submit(self.laptop.pryvd, *manual.REBOOT, "--yes")
            while concurrent.futures.wait([roll], timeout=0.2).not_done:
                for machine in filter(lab.Machine.has_halted, self.stage.machines):
                    self.stage.provider.restart(machine, FIRMWARE)
                    rebooted.append(machine)
            roll.result()
        self.assertCountEqual(self.stage.machines, rebooted)
        return self.dead_addresses("a roll", visits)

    def plain_reboot(self) -> list[str]:
        machine = self.stage.machine(self.stage.protected_instance()["node"])
        with curling(self.laptop) as visits:
            machine.run("systemctl", "reboot", check=False)
            lab.until(f"{machine.name} has shut down", machine.has_halted, MAX_SHUTDOWN)
            self.stage.provider.restart(machine, FIRMWARE)
            self.settle()
        return self.dead_addresses("a plain reboot", visits)

    def dead_addresses(self, what: str, visits: list[Visit]) -> list[str]:
        dead, bad = [visit for visit in visits if visit.met_dead_address], [visit for visit in visits if not visit.is_good]
        self.measured(what, f"of {len(visits)} curls, {len(dead)} met a dead address, and {len(bad)} failed or were slow {bad[:3]}")
        return [f"{len(dead)} curls met a dead address, such as {dead[0]}"] if dead else []

    def renewal(self) -> None:
        """The dead machine is the one that made the first certificate."""
        def served() -> set[bytes]:
            return {self.stage.customer.certificate(machine.address) for machine in self.stage.machines if machine.is_on}

        first, *_ = until("the certificate has the wildcard", lambda: [found for found in served() if WILDCARD in certificates.names_of(found)])
        names = certificates.names_of(first)
        (self.laptop.home / "aged.pem").write_bytes(certificates.aged(names))
        node = self.laptop.json("component", "show", "certificates")["component"]["instances"][0]["node"]
        with self.unplugged(self.stage.machine(node or "n1")) as pulled:
            wait_until(pulled + AFTER_PLUG)
            self.laptop.pryvd("var", "set", "--secret", f"https.pem=@{self.laptop.home}/aged.pem")
            renewed, = until("the certificate is renewed", lambda: first not in (found := served()) and len(found) == 1 and found, patience=300)
            self.assertEqual(names, certificates.names_of(renewed))
            self.measured("the renewal", f"{names} after {time.time() - pulled - AFTER_PLUG:.0f} s")

    def new_machine(self) -> None:
        """Both commands name the records to change."""
        def notes(*command: str) -> str:
            return self.laptop.run("sh", "-c", 'pryvd "$@" --yes 2>&1', "sh", *command)

        machine = self.stage.provider.install(4)
        self.laptop.folder = self.laptop.home
        added = notes("node", "add", "root@n4")
        address, = [record for record in self.laptop.json("dns", "status")["records"] if record.endswith(f" A {machine.address}")]
        removed = notes("node", "decommission", "n4")
        self.stage.provider.pull_the_plug(machine)
        self.laptop.folder = self.stage.project
        for record in (address, f"{ZONE}. NS {address.split()[0]}"):
            self.assertIn(f"add {record}", added)
            self.assertIn(f"delete {record}", removed)

    @contextlib.contextmanager
    def unplugged(self, machine: lab.Machine) -> Iterator[float]:
        """Yields the time of the power cut."""
        pulled = time.time()
        self.stage.provider.pull_the_plug(machine)
        try:
            yield pulled
        finally:
            self.stage.provider.power_on(machine)
