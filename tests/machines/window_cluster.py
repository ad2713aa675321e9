"""A cluster on booted machines whose maintenance windows a test opens, follows and interrupts."""

import concurrent.futures
import contextlib
import datetime
import json
from collections.abc import Callable
from typing import Any

import lab
from story.provider import TREE, Provider
from story.stage import save_journals
from update_sources import offer_updates

FINISHED = "The maintenance has finished."

# Programs and packages call this at the points at which a test may want to hold them.
GATE = """#!/bin/sh
[ ! -e "/root/gates/$1" ] || touch "/root/gates/$1.reached"
while [ -e "/root/gates/$1" ]; do sleep 0.2; done
"""

Jobs = dict[str, dict[str, Any]]


class WindowCluster:
    def __init__(self, cleanup: contextlib.ExitStack, count: int, *packages: str) -> None:
        self.site = cleanup.enter_context(contextlib.closing(lab.Lab(0, tree=TREE, cgroups="v2")))
        self.provider = Provider(self.site, "")
        self.machines = self.provider.rent(*range(1, count + 1))
        self.reboots: list[str] = []
        # These are called for a machine before it boots after a shutdown, and after any boot.
        self.before_reboot: Callable[[lab.Machine], None] = lambda machine: None
        self.after_boot: Callable[[lab.Machine], None] = lambda machine: None
        self._windows = 0
        self._last_run: int | None = None
        self.on_all(lambda machine: self._install(machine, packages))
        self.site.install()
        self.site.form()

    def on_all(self, action: Callable[[lab.Machine], object]) -> None:
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(action, self.machines))

    def pryvd(self, *command: str) -> Any:
        return self.machines[0].json(*command, "--timeout", "120s")

    def machine(self, name: str) -> lab.Machine:
        return next(machine for machine in self.machines if machine.name == name)

    def apply(self, path: str, text: str) -> None:
        self.machines[0].write(path, text)
        self.pryvd("component", "apply", path, "--yes")

    def versions(self, package: str) -> list[str]:
        return [machine.run("dpkg-query", "-W", "-f", "${Version}", package).stdout for machine in self.machines]

    def close_gate(self, name: str, *machines: lab.Machine) -> None:
        for machine in machines or self.machines:
            machine.write(f"/root/gates/{name}", "")

    def open_gate(self, name: str) -> None:
        for machine in self.machines:
            for file in machine.root.glob(f"root/gates/{name}*"):
                file.unlink()

    def at_gate(self, name: str) -> list[lab.Machine]:
        return [machine for machine in self.machines if machine.has(f"/root/gates/{name}.reached")]

    def open_window(self) -> None:
        """Each window needs an opening time of its own."""
        self._windows += 1
        self._set_window(datetime.timedelta(minutes=-30 * self._windows))

    def close_window(self) -> None:
        self._set_window(datetime.timedelta(days=2))

    def run_window(self) -> str:
        self.open_window()
        return self.follow(lambda jobs: False) or ""

    def follow(self, is_reached: Callable[[Jobs], object]) -> str | None:
        """Acts as the machines' firmware until the condition holds for the open jobs. Returns the report if the run ends first."""
        def probe() -> tuple[str | None] | None:
            jobs = self._read_jobs()
            run = jobs.get("maintenance", {})
            if run.get("id") == self._last_run:
                return None
            if run["state"] in ("done", "failed", "cancelled"):
                report = " ".join(self.pryvd("maintenance", "show")["last"]["report"])
                self._last_run = run["id"]
                print(f"{datetime.datetime.now():%T} {report}", flush=True)
                return (report,)
            if is_reached({kind: job for kind, job in jobs.items() if job["state"] == "running"}):
                return (None,)
            return None

        def complete_reboots() -> bool:
            for machine in self.machines:
                if machine.has_halted():
                    machine.wait_off()
                    self.reboots.append(machine.name)
                    self.before_reboot(machine)
                    self.power_on()
            return True

        return lab.until("the run has reached the step, or ended", lambda: complete_reboots() and probe(), patience=300, pace=0.5)[0]

    def cut_power(self, *machines: lab.Machine) -> None:
        for machine in machines or self.machines:
            if machine.is_on:
                self.provider.pull_the_plug(machine)

    def power_on(self) -> None:
        def boot(machine: lab.Machine) -> None:
            if not machine.is_on:
                self.provider.power_on(machine)
                self.after_boot(machine)

        self.on_all(boot)

    def save_evidence(self, name: str) -> None:
        save_journals(self.site, folder := lab.OUT / f"{name}-logs")
        commands = "exec 2>&1; pryvd status; pryvd job list; pryvd component list; pryvd event list --limit 1000"
        if self.machines[0].is_on:
            (folder / "cluster.log").write_text(self.machines[0].run("sh", "-c", commands, check=False).stdout)
        print(f"The logs are in {folder}.", flush=True)

    def _read_jobs(self) -> Jobs:
        """Returns the newest job of each kind. A machine that is shutting down may not answer."""
        answers = (machine.pryvd("job", "list", "-o", "json", "--timeout", "3s", check=False, timeout=15) for machine in self.machines)
        answer = next((answer for answer in answers if answer.returncode == 0), None)
        if answer is None:
            raise lab.Failed("no machine lists the jobs")
        return {job["kind"]: job for job in reversed(json.loads(answer.stdout)["jobs"])}

    def _set_window(self, delay: datetime.timedelta) -> None:
        opening = datetime.datetime.now(datetime.timezone.utc) + delay
        weekday = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")[opening.weekday()]
        self.pryvd("maintenance", "set", weekday, f"{opening:%H:%M}", "--zone", "UTC", "--for", "8h", "--yes")

    @staticmethod
    def _install(machine: lab.Machine, packages: tuple[str, ...]) -> None:
        machine.write("/usr/local/bin/gate", GATE, 0o755)
        # apt ignores a repository without packages.
        offer_updates(machine, "-security", "unused")
        machine.sh(f"dpkg --purge unused; apt-get -q update; apt-get -qy --no-install-recommends install {' '.join(packages)}", timeout=300)
