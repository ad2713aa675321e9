"""The manual's recipe for previews, run for three pull requests at once on the runner that also deploys production."""

import concurrent.futures
import json
import re
import shutil
import unittest
from collections.abc import Callable

from story import manual
from story.provider import PREVIEW_HOST_NAMES
from story.stage import Stage, set_version, until

# The pull requests keep only the web service, because the host has no CPU time for three more shops. Its image has the name
# of production's.
COMPOSE = """name: shop
x-pryvd:
  routes: { shop.example.com: web }
  home: anywhere
services:
  web:
    build: ./app
    ports: ["8000:8000"]
    environment:
      DB_PASSWORD: ${DB_PASSWORD}
      PUBLIC_URL: ${PRYVD_URL}
      REDIS_URL: redis://redis
    restart: unless-stopped
"""


class Previews:
    def __init__(self, stage: Stage, test: unittest.TestCase) -> None:
        self._stage = stage
        self._laptop = stage.laptop
        self._test = test
        self._certificates = self._production_certificates()
        self._script = "\n".join(manual.PREVIEW_JOB)
        if "memory" not in stage.machines[0].sh("cat /sys/fs/cgroup/cgroup.controllers || true").stdout.split():
            self._script = re.sub(r" --memory \S+", "", self._script)

    def deploy_beside(self, deploy_production: Callable[[], object]) -> None:
        credential = self._laptop.json(*manual.GRANT_PREVIEWS)["credential"]
        self._laptop.pryvd(*manual.SHARE_PASSWORD)
        for name in PREVIEW_HOST_NAMES:
            self._check_out(name)
        with concurrent.futures.ThreadPoolExecutor(len(PREVIEW_HOST_NAMES)) as pool:
            jobs = {name: pool.submit(self._run_job, name, credential) for name in PREVIEW_HOST_NAMES}
            deploy_production()
        for name, job in jobs.items():
            self._test.assertEqual(f"https://{PREVIEW_HOST_NAMES[name]}", job.result().splitlines()[-1])
        self.check()
        name, host = next(iter(PREVIEW_HOST_NAMES.items()))
        password = self._laptop.pryvd("var", "get", "DB_PASSWORD", "--namespace", "pr-*", "--reveal").strip()
        variables = self._laptop.pryvd("exec", "--namespace", name, "shop/web", "--", "sh", "-c", "echo $PUBLIC_URL $DB_PASSWORD")
        self._test.assertEqual([f"https://{host}", password], variables.split())

    def check(self) -> None:
        """Each preview serves its own code with a valid certificate, and production has kept its certificate."""
        for name, host in PREVIEW_HOST_NAMES.items():
            self._test.assertEqual(name, until(f"{host} is served", lambda: self._request(host))["version"])
        self._test.assertEqual(self._certificates, self._production_certificates())

    def delete(self) -> None:
        for name in PREVIEW_HOST_NAMES:
            self._laptop.pryvd("namespace", "delete", name, "--purge", "--detach", "--yes")

    def _check_out(self, name: str) -> None:
        app = shutil.copytree(self._stage.project / "app", self._laptop.home / name / "app")
        set_version(app / "web.py", name)
        (app.parent / "compose.yaml").write_text(COMPOSE)

    def _run_job(self, name: str, credential: str) -> str:
        addresses = ",".join(machine.address for machine in self._stage.machines)
        variables = [f"XDG_CONFIG_HOME={self._laptop.home}/ci", f"PRYVD_ADDRESS={addresses}", f"PRYVD_CREDENTIAL={credential}", f"NAME={name}"]
        return self._laptop.run("env", "-C", self._laptop.home / name, *variables, "sh", "-ec", self._script)

    def _request(self, host: str) -> dict:
        address = next(machine.address for machine in self._stage.machines if machine.is_on)
        options = ["--resolve", f"{host}:443:{address}", "--cacert", self._laptop.home / "root.pem"]
        return json.loads(self._laptop.run("curl", "-fsS", "-m", "15", *options, f"https://{host}/"))

    def _production_certificates(self) -> set[bytes]:
        machines = [machine for machine in self._stage.machines if machine.is_on]
        return until("all machines present a certificate", lambda: {self._stage.customer.certificate(machine.address) for machine in machines})
