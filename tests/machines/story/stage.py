"""The surroundings of the story, and the checks that follow each of its steps."""

import collections
import contextlib
import dataclasses
import datetime
import functools
import pathlib
import re
import shutil
import subprocess
import time

import lab
from laptop import ADDRESS, Laptop
from story import exceptions, manual
from story.customer import Customer, Order
from story.provider import TREE, Provider

REPOSITORY = f"rest:http://shop:secret@{ADDRESS}:8080/"

IMAGES = {
    "python:3.11-alpine": [],
    "redis:7": ['CMD ["redis-server", "--protected-mode", "no"]', "WORKDIR /data", "VOLUME /data", "EXPOSE 6379"],
    "postgres:15": ['ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]', "ENV PGDATA=/var/lib/postgresql/data",
                    "VOLUME /var/lib/postgresql/data", "EXPOSE 5432", "STOPSIGNAL SIGINT"],
}

# Most probes log in with ssh, so frequent probes would take the CPU from the machines.
until = functools.partial(lab.until, patience=180, pace=1)


@dataclasses.dataclass(frozen=True)
class Outcome:
    """What the customer saw during a step."""

    orders: list[Order]
    # Confirmed orders, also of earlier steps, that disappeared during this step.
    lost: list[Order]

    @property
    def failed(self) -> list[Order]:
        return [order for order in self.orders if order.error]


def install_engine(laptop: Laptop) -> None:
    podman = laptop.home / "bin/podman"
    podman.write_text(f"#!/bin/sh\n{exceptions.LAPTOP_ENGINE.format(podman=shutil.which('podman'))}\n")
    podman.chmod(0o755)
    laptop.environment["PRYVD_LOCAL_ENGINE"] = "podman"


def save_journals(site: lab.Lab, folder: pathlib.Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir()
    for machine in site.machines:
        with open(folder / f"{machine.name}.log", "w") as file:
            subprocess.run(["journalctl", "-D", machine.root / "var/log/journal", "-o", "short-precise"], stdout=file)


def timestamp(text: str) -> float:
    return datetime.datetime.fromisoformat(text).timestamp()


def set_version(web: pathlib.Path, version: str) -> None:
    """Changes the version with which the shop's web.py answers."""
    web.write_text(re.sub(r'^VERSION = .*', f'VERSION = "{version}"', web.read_text(), flags=re.M))


class Stage:
    def __init__(self, cleanup: contextlib.ExitStack, resolver: str = "") -> None:
        """With a resolver, the machines and the authority find the shop through DNS instead of /etc/hosts."""
        self.site = cleanup.enter_context(contextlib.closing(lab.Lab(0, tree=TREE, cgroups="v2")))
        self.laptop = cleanup.enter_context(contextlib.closing(Laptop(self.site)))
        self.provider = Provider(self.site, (self.laptop.home / "key.pub").read_text(), resolver)
        self.machines = self.provider.rent(1, 2, 3)
        self.authority_options = self.laptop.start_authority(resolver)
        customer = Customer(self.provider, f"{self.site.prefix}-sw", self.laptop.home / "root.pem")
        self.customer = cleanup.enter_context(contextlib.closing(customer))
        self.laptop.start("rclone", "serve", "restic", "--addr", f"{ADDRESS}:8080", "--user", "shop", "--pass", "secret", "backups", stdout=subprocess.DEVNULL)
        self.project = shutil.copytree(lab.REPO / "examples/shop", self.laptop.home / "shop")
        (self.project / ".env").write_text("DB_PASSWORD=correct-horse\n")
        self._install_engine()
        self._counted = 0
        self._lost: set[Order] = set()

    def _install_engine(self) -> None:
        install_engine(self.laptop)
        for image, settings in IMAGES.items():
            changes = [f"--change={setting}" for setting in ["ENV PATH=/usr/local/bin:/usr/bin:/bin", *settings]]
            self.laptop.run("podman", "import", "-q", *changes, lab.OUT / f"images/{image.split(':')[0]}.tar", f"docker.io/library/{image}")

    def logins(self) -> list[str]:
        return [f"root@{machine.name}" for machine in self.machines]

    def use_standby(self) -> None:
        """Rewrites the project so that a standby protects all volumes."""
        compose = self.project / "compose.yaml"
        text = re.sub(r" +x-pryvd: \{ (replicas|cache):.*\n", "", compose.read_text())
        compose.write_text(text.replace("\nx-pryvd:\n", "\nx-pryvd:\n  home: standby\n  standby: 10s\n"))

    def mirror_redis(self) -> None:
        """Rewrites the project as the guide on PostgreSQL does."""
        command = re.findall(r"command: redis-server.*", (manual.DOCS / "guides/postgres.md").read_text())[0]
        compose = self.project / "compose.yaml"
        # The published image of Redis is built without protected mode.
        text = compose.read_text().replace("x-pryvd: { cache: true }", f"{command} --protected-mode no")
        compose.write_text(text.replace("\nx-pryvd:\n", "\nx-pryvd:\n  standby: continuous\n"))

    def protected_instance(self, project: str = "shop") -> dict:
        """Waits until the project's standby is in sync."""
        def find() -> dict | None:
            instances = self.laptop.json("component", "show", project)["component"]["instances"]
            return next((item for item in instances if (item["standby"] or {}).get("in_sync")), None)

        return until(f"the standby of {project} is in sync", find)

    def machine(self, name: str) -> lab.Machine:
        return next(machine for machine in self.site.machines if machine.name == name)

    def use_replicas(self) -> None:
        shutil.copy(lab.REPO / "examples/shop/compose.yaml", self.project)

    def replicas(self, role: str) -> list[dict]:
        return [instance for instance in self.laptop.json("component", "show", "shop")["component"]["instances"] if instance["role"] == role]

    def sql(self, statement: str) -> str:
        return self.laptop.pryvd("exec", "shop/db", "--", "psql", "-U", "shop", "-Atc", statement).strip()

    def wait_for_followers(self) -> None:
        until("both followers are in sync", lambda: [item["in_sync"] and not item["missing"] for item in self.replicas("follower")] == [True, True])

    def wait_for_archive(self, moment: float) -> float:
        """Waits until the backup repository has the commits up to that time, and returns how far it reaches."""
        def ends() -> list[float]:
            copies = self.laptop.json("data", "list", "shop.db")["copies"]
            return [timestamp(copy["time"]) for copy in copies if copy["role"] == "archive" and timestamp(copy["time"]) > moment]

        return max(until("the WAL is archived", ends, pace=3))

    def wait_for_upload(self) -> None:
        """Returns while the primary uploads its WAL."""
        deadline = time.monotonic() + 180
        while not any(self.laptop.home.glob("backups/locks/*")):
            assert time.monotonic() < deadline, "the repository was never locked"
            time.sleep(0.02)  # The lock exists too briefly for the growing interval of 'until'.

    def wait_for_backup_jobs(self) -> None:
        """A machine that is lost while it deletes old backups blocks the repository for seven minutes (docs/reference/backups.md)."""
        until("no backup runs", lambda: not any(job["kind"] == "backup" and job["state"] == "running" for job in self.laptop.json("job", "list")["jobs"]))

    def wait_until_served(self, patience: float = 180) -> list[dict]:
        """Returns the shop's answer on each running machine."""
        return until("every machine serves the shop", lambda: [self.customer.look(machine.address) for machine in self.machines if machine.is_on], patience=patience)

    def wait_until_healthy(self) -> None:
        def is_healthy() -> bool:
            off = {machine.name for machine in self.machines if not machine.is_on}
            instances = [instance for component in self.laptop.json("component", "list")["components"] for instance in component["instances"]]
            missing = [f"{instance['id']} {instance['missing']}" for instance in instances if instance["missing"] and instance["node"] not in off]
            if missing:
                raise lab.Failed("; ".join(missing))
            return True

        until("all instances are healthy", is_healthy)

    def finish_step(self) -> Outcome:
        """Waits until the whole shop works, and compares the customer's orders with the database."""
        self.wait_until_healthy()
        known = {row["item"] for row in self.wait_until_served()[-1]["orders"]}
        until("the worker completes a new order", lambda: any(row["done"] and row["item"] not in known for row in self.wait_until_served()[0]["orders"]))
        orders = self.customer.orders()
        stored = collections.Counter(row["item"] for row in self.wait_until_served()[0]["orders"])
        repeated = [item for item, count in stored.items() if count > 1]
        assert not repeated, f"orders were stored twice: {repeated}"
        lost = [order for order in orders if not order.error and order.item not in stored and order not in self._lost]
        outcome = Outcome(orders[self._counted:], lost)
        self._counted = len(orders)
        self._lost.update(lost)
        return outcome

    def save_evidence(self) -> None:
        """Saves the journals of the machines, and the cluster's own account of what happened."""
        folder = lab.OUT / "story-logs"
        save_journals(self.site, folder)
        failed = [f"{datetime.datetime.fromtimestamp(order.sent)} {order.error}\n" for order in self.customer.orders() if order.error]
        (folder / "failed-orders.log").write_text("".join(failed))
        commands = "pryvd status; pryvd component list; pryvd component show shop; pryvd job list; pryvd event list"
        print(self.laptop.run("sh", "-c", f"({commands}) 2>&1; pryvd logs shop -t >{folder}/shop.log 2>&1; pryvd event list --limit 1000 >{folder}/events.log; true"))
        print(f"The logs are in {folder}.", flush=True)
