"""A project follows a branch of a git server on the laptop, while commits break and the leader loses power."""

import shutil
import subprocess
import time
from typing import Any

import lab
from laptop import ADDRESS, Laptop
from on_machines import OnMachines, seconds_since
from story.provider import TREE, Provider
from story.stage import until

MAX_SECONDS_TO_DEPLOY = 120
COMPOSE = """x-pryvd:
  constraints: [{ tag: node, is: NODE }]
services:
  web:
    build: .
    command: [/busybox, httpd, -f, -h, /www]
    stop_signal: SIGKILL
    restart: always
    ports: ["8000:80"]
"""
# The build time makes each image different, so that a repeated deploy would create a second version.
DOCKERFILE = """FROM scratch
COPY busybox /
COPY index.html /www/
RUN ["/busybox", "sh", "-c", "/busybox date >/built"]
"""


class Following(OnMachines):
    MEASURES = True

    def test_each_push_is_deployed_once_and_a_broken_one_leaves_the_site_running(self) -> None:
        self.site = self.machines(0, tree=TREE, cgroups="v2")
        self.laptop = Laptop(self.site)
        self.addCleanup(self.laptop.close)
        self.provider = Provider(self.site, (self.laptop.home / "key.pub").read_text())
        self.provider.rent(1, 2, 3)
        self.laptop.pryvd("cluster", "create", "prod", "root@n1", "root@n2", "root@n3", "--yes")
        self.start_git_server()
        try:
            self.follow()
            self.push_a_change()
            self.push_broken_commits()
            self.lose_the_leader()
        except Exception:
            print(self.laptop.run("sh", "-c", "(pryvd follow list; pryvd status; pryvd history shop; pryvd logs git-shop) 2>&1; true"))
            raise

    def start_git_server(self) -> None:
        home = self.laptop.home
        self.laptop.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "host-key")
        self.laptop.run("git", "init", "-q", "--bare", "--initial-branch=main", "shop.git")
        self.laptop.run("git", "init", "-q", "--initial-branch=main", "shop")
        shutil.copy("/bin/busybox", home / "shop")
        shutil.copy(home / "key.pub", home / "authorized_keys")
        sshd = f"/usr/sbin/sshd -D -f /dev/null -h {home}/host-key -oStrictModes=no -oAuthorizedKeysFile={home}/authorized_keys"
        self.laptop.start("sh", "-c", f"mkdir -p /run/sshd && exec {sshd}", stdout=subprocess.DEVNULL)
        lab.until("the git server answers", lambda: self.laptop.run("ssh", f"root@{ADDRESS}", "true") == "")
        self.repository = f"root@{ADDRESS}:{home}/shop.git"

    def follow(self) -> None:
        self.key = self.laptop.pryvd("follow", "add", "shop", self.repository, "--yes")
        with open(self.laptop.home / "authorized_keys", "a") as keys:
            keys.write(self.key)
        follower = self.laptop.json("show", "git-shop")["component"]["instances"][0]["node"]
        self.builder = next(machine for machine in self.site.machines if machine.name == follower)
        self.server = next(machine for machine in self.site.machines if machine is not self.builder)
        self.compose = COMPOSE.replace("NODE", self.server.name)
        self.expect(self.push({"compose.yaml": self.compose, "Dockerfile": DOCKERFILE, "index.html": "1"}), "deployed")
        self.assertEqual("1", self.page())

    def push_a_change(self) -> None:
        start = time.monotonic()
        self.expect(self.push({"index.html": "2"}), "deployed")
        self.assertEqual("2", self.page())
        self.assertNotIn("no copy of the data", self.laptop.pryvd("status"), "the project has no volume")
        self.assertIn(self.record()["commit"][:7], self.laptop.pryvd("history", "shop"))
        self.measured("from the push to the healthy version", f"{seconds_since(start):.0f} s")
        self.assertLess(seconds_since(start), MAX_SECONDS_TO_DEPLOY)

    def push_broken_commits(self) -> None:
        self.assertEqual(self.key, self.laptop.pryvd("follow", "add", "shop", self.repository, "--every", "10s", "--yes"))
        unbuildable = self.push({"Dockerfile": DOCKERFILE + 'RUN ["/busybox", "false"]\n', "index.html": "3"})
        self.expect(unbuildable, "failed")
        self.assertEqual(("2", []), (self.page(), self.outcomes(unbuildable)))

        self.crashing = self.push({"Dockerfile": DOCKERFILE, "compose.yaml": self.compose.replace("httpd", "missing")})
        self.expect(self.crashing, "failed")
        until("the previous version serves", lambda: self.page() == "2")
        self.assertEqual(1, len(self.laptop.alerts("git_deploy_failed")))
        ended = self.record()["ended"]
        start = time.monotonic()
        until("three more checks have passed", lambda: seconds_since(start) > 30)
        self.assertEqual((ended, ["failed"]), (self.record()["ended"], self.outcomes(self.crashing)))

    def lose_the_leader(self) -> None:
        if self.server.status()["leader"] != self.builder.name:
            self.server.pryvd("raft", "transfer", self.builder.name)
        self.assertEqual(self.builder.name, self.laptop.json("show", "git-shop")["component"]["instances"][0]["node"])
        commit = self.push({"compose.yaml": self.compose, "index.html": "4"})
        until("the version is applied", lambda: self.outcomes(commit), pace=0.5)
        self.provider.pull_the_plug(self.builder)
        start = time.monotonic()
        until("another node leads", lambda: self.server.status()["leader"] not in (None, self.builder.name))
        self.assertEqual("deploying", self.record()["state"])

        self.expect(commit, "deployed")
        self.measured("from the leader's death to the recorded result", f"{seconds_since(start):.0f} s")
        self.assertEqual(("4", 1), (self.page(), len(self.outcomes(commit))))

    def push(self, files: dict[str, str]) -> str:
        for name, text in files.items():
            (self.laptop.home / "shop" / name).write_text(text)
        git = "git -C shop -c user.name=Ana -c user.email=ana@example.com"
        return self.laptop.run("sh", "-ec", f"{git} add .; {git} commit -qm change; {git} push -q {self.repository} main; {git} rev-parse HEAD").strip()

    def record(self) -> dict[str, Any]:
        return self.server.json("follow", "list")["projects"][0]

    def expect(self, commit: str, state: str) -> None:
        def has_ended() -> bool:
            record = self.record()
            return record["commit"] == commit and record["state"] in ("deployed", "failed")

        until(f"the deploy of {commit} has ended", has_ended, patience=300, pace=3)
        self.assertEqual(state, self.record()["state"], self.record())

    def outcomes(self, commit: str) -> list[str]:
        return [version["outcome"] for version in self.server.json("history", "shop")["versions"] if version["commit"] == commit]

    def page(self) -> str:
        return self.laptop.run("curl", "-fsS", "-m", "5", "--noproxy", "*", f"http://{self.server.address}:8000/")
