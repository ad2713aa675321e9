"""A maintenance window on the tutorial's installation, with the real apt, podman and reboots, while a customer orders.

Each machine has a repository of security updates on its disk, and reaches a registry on its loopback address. No setting is changed.
"""

import contextlib
import datetime
import time
from typing import Any

import lab
from on_machines import OnMachines
from story import manual
from story.stage import REPOSITORY, Stage, until
from update_sources import HOST, Registry, offer_updates

BLOG = f"""name: blog
x-pryvd: {{ home: standby, standby: 10s }}
services:
  app:
    x-pryvd: {{ auto_update: true }}
    image: {HOST}/app:blog
    volumes: ["data:/data"]
    healthcheck:
      test: ["CMD", "wget", "-qO-", "http://127.0.0.1/starts"]
      interval: 2s
    restart: unless-stopped
volumes:
  data:
"""

# The blog records each release that starts on its data.
BLOG_START = """import http.server, os, signal, sys
signal.signal(signal.SIGTERM, lambda *_: sys.exit())
os.chdir("/data")
with open("starts", "a") as starts:
    print("{release}", file=starts)
assert "{release}" != "broken"
http.server.ThreadingHTTPServer(("", 80), http.server.SimpleHTTPRequestHandler).serve_forever()
"""

# Only these machines get a new kernel.
REBOOTED = ["n1", "n2"]
MAX_FAILED_SHARE = 0.01
# This includes the ten minutes for which updated projects are watched.
WINDOW_TIMEOUT = 1800


class Window(OnMachines):
    MEASURES = True
    # The leader's daemon is killed once during each of these steps of the run.
    FATAL_STEPS: tuple[str, ...] = ()
    # Closing the window saves the ten minutes for which updated projects are watched.
    CLOSES_EARLY = False

    def test_a_window_patches_reboots_and_updates_images(self) -> None:
        with contextlib.ExitStack() as cleanup:
            self.stage = Stage(cleanup)
            self.laptop = self.stage.laptop
            self.registry = cleanup.enter_context(contextlib.closing(Registry((lab.OUT / "images/python.tar").read_bytes())))
            self.rebooted: list[str] = []
            self.fatal_steps = list(self.FATAL_STEPS)
            try:
                self.install()
                self.publish_updates()
                self.see_notices()
                self.run_window()
                self.check_machines()
                self.check_images()
            except Exception:
                self.stage.save_evidence()
                print(self.laptop.run("sh", "-c", "pryvd maintenance show 2>&1; true"), flush=True)
                raise

    def publish_shop(self, version: str) -> None:
        program = (self.stage.project / "app/web.py").read_text().replace('VERSION = "1"', f'VERSION = "{version}"')
        self.registry.publish("shop", {"web.py": program}, ["python", "/web.py"])

    def publish_blog(self, release: str) -> None:
        self.registry.publish("blog", {"blog.py": BLOG_START.format(release=release)}, ["python", "/blog.py"])

    def install(self) -> None:
        self.publish_shop("1")
        self.publish_blog("working")
        for machine in self.stage.machines:
            machine.write("/etc/containers/registries.conf.d/local.conf", f'[[registry]]\nlocation = "{HOST}"\ninsecure = true\n')
            self.registry.serve(self.stage.site, machine)
        self.assertIn("pryvd maintenance set", self.laptop.run("sh", "-c", 'pryvd "$@" 2>&1', "sh", *manual.CREATE, "--yes"))
        self.laptop.pryvd(*manual.ENABLE_HTTPS, *self.stage.authority_options, "--yes")
        self.laptop.pryvd("notify", "add", f"http://{HOST}/notifications", "--name", "ops")

        (self.laptop.home / "blog").mkdir()
        (self.laptop.home / "blog/compose.yaml").write_text(BLOG)
        self.laptop.folder = self.laptop.home / "blog"
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")

        compose = self.stage.project / "compose.yaml"
        built = "    x-pryvd: { nodes: 3 }\n    build: ./app\n"
        self.assertIn(built, compose.read_text())
        compose.write_text(compose.read_text().replace(built, f"    x-pryvd: {{ nodes: 3, auto_update: true }}\n    image: {HOST}/app:shop\n"))
        # A replicated database cannot be rolled back with the code, so the file must allow old code on new data.
        compose.write_text(compose.read_text().replace("\nx-pryvd:\n", "\nx-pryvd:\n  update: { rollback: true }\n"))
        self.laptop.folder = self.stage.project
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")
        self.laptop.pryvd(*manual.SET_UP_BACKUPS, REPOSITORY)
        self.stage.wait_until_served()
        self.stage.wait_for_followers()

    def publish_updates(self) -> None:
        self.publish_shop("2")
        self.publish_blog("broken")
        for machine in self.stage.machines:
            offer_updates(machine, "-security", "library", *(["linux-image-test"] if machine.name in REBOOTED else []))
            offer_updates(machine, "-updates", "feature")
            machine.write("/etc/library.conf", "changed by the operator\n")

    def set_window(self, opening: datetime.datetime) -> Any:
        weekday = ("mon", "tue", "wed", "thu", "fri", "sat", "sun")[opening.weekday()]
        return self.laptop.json("maintenance", "set", weekday, f"{opening:%H:%M}", "--zone", "UTC")

    def see_notices(self) -> None:
        downloads = self.registry.downloads
        self.assertEqual([], self.set_window(now() + datetime.timedelta(days=2))["reboot_outages"])
        until("the security updates of all machines are shown", lambda: len(self.laptop.alerts("security_updates")) == 3, pace=3)
        until("both newer images are shown", lambda: len(self.laptop.alerts("newer_image")) == 2, pace=3)
        self.assertEqual(downloads, self.registry.downloads)
        self.assertEqual(["1"] * 3, [self.version_of(machine, "library") for machine in self.stage.machines])

    def run_window(self) -> None:
        self.stage.customer.start()
        self.stage.finish_step()
        start = time.monotonic()
        self.set_window(now())
        run = until("the run has ended", self.follow_run, patience=WINDOW_TIMEOUT)
        outcome = self.stage.finish_step()
        self.measured("the window", f"{time.monotonic() - start:.0f} s, {len(outcome.failed)} of {len(outcome.orders)} orders failed")
        print(*run["report"], sep="\n", flush=True)

        result = "window closed before the newer images had run for ten minutes" if self.CLOSES_EARLY else "has finished"
        self.assertEqual(("done", f"The maintenance {result}."), (run["result"], run["report"][0]))
        self.assertEqual([], self.fatal_steps, "the leader was not killed during these steps")
        self.assertEqual([], outcome.lost)
        self.assertLessEqual(len(outcome.failed), MAX_FAILED_SHARE * len(outcome.orders), outcome.failed)
        self.first_run = run["job"]

    def follow_run(self) -> Any:
        """Acts as the machines' firmware, kills the leader when that is due, and returns the run once it has ended."""
        for name in self.stage.provider.complete_reboots():
            self.rebooted.append(name)
            self.registry.serve(self.stage.site, self.stage.machine(name))
        # A command would hang on a machine that is shutting down, and this one never reboots.
        observer = next(machine for machine in self.stage.machines if machine.name not in REBOOTED)
        jobs = {job["kind"]: job for job in observer.json("job", "list", "--stale")["jobs"] if job["kind"] in ("maintenance", "roll")}
        if "maintenance" not in jobs:
            return None
        if jobs["maintenance"]["state"] != "running":
            return observer.json("maintenance", "show")["last"]
        if self.CLOSES_EARLY and (jobs["maintenance"]["message"] or "").startswith("watching the newer images"):
            self.set_window(now() + datetime.timedelta(days=2))
        # Between the two reboots, the cluster can spare its leader.
        is_spare = len(self.rebooted) > 0 and (jobs["roll"]["step"] in ("next", "empty") or jobs["roll"]["state"] == "done")
        if self.fatal_steps and jobs["maintenance"]["step"] == self.fatal_steps[0] and is_spare and (leader := observer.status()["leader"]):
            self.stage.machine(leader).run("systemctl", "kill", "--signal=KILL", "--kill-who=main", "pryvd")
            self.fatal_steps = self.fatal_steps[1:]
        return None

    def check_machines(self) -> None:
        self.assertCountEqual(REBOOTED, self.rebooted)
        for machine in self.stage.machines:
            self.assertEqual(("2", "1"), (self.version_of(machine, "library"), self.version_of(machine, "feature")))
            self.assertEqual("changed by the operator\n", machine.read("/etc/library.conf"))
            self.assertEqual([], machine.fatal_lines("pryvd*"))
        self.assertEqual(["2", "2"], [self.version_of(self.stage.machine(name), "linux-image-test") for name in REBOOTED])
        self.assertEqual(["ready"] * 3, [member["state"] for member in self.laptop.json("status")["members"]])
        until("no update or reboot waits", lambda: not {"security_updates", "reboot_required"} & {alert["code"] for alert in self.laptop.alerts()}, pace=3)
        until("the run is reported", self.reports)
        self.assertEqual(1, len(self.reports()))

    def check_images(self) -> None:
        self.assertEqual(["2"] * 3, [answer["version"] for answer in self.stage.wait_until_served()])
        self.assertEqual({"working"}, set(self.laptop.pryvd("exec", "-T", "blog/app", "--", "cat", "/data/starts").split()))
        self.assertRegex(self.reports()[0], "shop/web were updated.*blog/app was rolled back")

        # Neither the unchanged file nor the next window changes an image.
        blog = self.laptop.json("component", "show", "blog")["component"]["version"]
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")
        self.set_window(now() - datetime.timedelta(hours=1))
        until("the second run has ended", lambda: self.laptop.json("maintenance", "show")["last"]["job"] != self.first_run, patience=WINDOW_TIMEOUT, pace=3)
        self.assertEqual(["2"] * 3, [answer["version"] for answer in self.stage.wait_until_served()])
        self.assertEqual(blog, self.laptop.json("component", "show", "blog")["component"]["version"])

    def reports(self) -> list[str]:
        return [text for text in self.registry.notifications if "MAINTENANCE" in text]

    @staticmethod
    def version_of(machine: lab.Machine, package: str) -> str:
        return machine.run("dpkg-query", "-W", "-f", "${Version}", package).stdout


class WindowWithDyingLeader(Window):
    FATAL_STEPS = ("patch", "update")
    CLOSES_EARLY = True


def now() -> datetime.datetime:
    return datetime.datetime.now(datetime.timezone.utc)
