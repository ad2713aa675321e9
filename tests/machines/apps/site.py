"""Three rented machines for Gitea and WordPress, and what the users of both applications see."""

import contextlib
import dataclasses
import json
import shutil
import subprocess
import time

import lab
from laptop import ADDRESS, Laptop
from story.provider import TREE, Provider
from story.stage import install_engine, until
from visitors import internet

HERE = lab.HERE / "apps"
APPS = ["blog", "gitea"]
HOST_NAMES = "git.example.com blog.example.com"
RECEIVER_PORT = 8081
# No request of user.py takes longer, in seconds.
MAX_REQUEST = 20

ENTRY = 'ENTRYPOINT ["entry"]'
IMAGES = {
    "gitea/gitea:1.25.4": ("apps/gitea", [ENTRY, "ENV GITEA_CUSTOM=/data/gitea", "ENV USER=git", "VOLUME /data", "EXPOSE 2222", "EXPOSE 3000"]),
    "library/mariadb:10.11": ("apps/mariadb", [ENTRY, "VOLUME /var/lib/mysql", "EXPOSE 3306"]),
    "library/wordpress:6.1": ("apps/wordpress", [ENTRY, 'CMD ["serve"]', "WORKDIR /var/www/html", "VOLUME /var/www/html", "EXPOSE 80", "STOPSIGNAL SIGWINCH"]),
    "library/postgres:15": ("images/postgres", ['ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]', "ENV PGDATA=/var/lib/postgresql/data",
                                                "VOLUME /var/lib/postgresql/data", "EXPOSE 5432", "STOPSIGNAL SIGINT"]),
}

# A real machine has these devices. The kernel gives each machine only loop devices that are free.
LOOP_DEVICES = """[Unit]
DefaultDependencies=no
Before=sysinit.target
[Service]
Type=oneshot
ExecStart=/bin/sh -c 'mknod /dev/fuse c 10 229; mknod /dev/loop-control c 10 237; for n in $$(seq 0 63); do mknod /dev/loop$$n b 7 $$n; done'
"""


class ProviderWithLoopDevices(Provider):
    def power_on(self, machine: lab.Machine) -> None:
        link = machine.root / "etc/systemd/system/sysinit.target.wants/loop-devices.service"
        if not link.is_symlink():
            machine.write("/etc/systemd/system/loop-devices.service", LOOP_DEVICES)
            link.parent.mkdir(exist_ok=True)
            link.symlink_to("../loop-devices.service")
            machine.write("/etc/hosts", machine.read("/etc/hosts") + "".join(f"{address} {HOST_NAMES}\n" for address in self.addresses))
        super().power_on(machine)


@dataclasses.dataclass(frozen=True)
class Write:
    kind: str
    name: str
    sent: float
    answered: float
    error: str

    @property
    def lacked_database(self) -> bool:
        return self.error.startswith("ApplicationError")


@dataclasses.dataclass(frozen=True)
class Outcome:
    """What the user of one application saw during a step."""

    writes: list[Write]
    # Acknowledged writes, also of earlier steps, that disappeared during this step.
    lost: list[Write]
    # The files that a row refers to, and that do not open.
    broken: list[str]

    @property
    def outage(self) -> float:
        """The longest time between two acknowledged uploads."""
        times = [write.answered for write in self.writes if write.kind == "file" and not write.error]
        return max((later - earlier for earlier, later in zip(times, times[1:])), default=0)


class Site:
    def __init__(self, cleanup: contextlib.ExitStack) -> None:
        self.lab = cleanup.enter_context(contextlib.closing(lab.Lab(0, tree=TREE, cgroups="v2")))
        self.laptop = cleanup.enter_context(contextlib.closing(Laptop(self.lab)))
        # A bridge otherwise takes the lowest MAC address of its ports, so a booting machine could cut the laptop off.
        self.laptop.run("ip", "link", "set", "br0", "address", "02:77:00:00:00:64")
        self.provider = ProviderWithLoopDevices(self.lab, (self.laptop.home / "key.pub").read_text())
        self.rent(1, 2, 3)
        self.authority_options = self.laptop.start_authority()
        self.laptop.start("rclone", "serve", "restic", "--addr", f"{ADDRESS}:8080", "--user", "shop", "--pass", "secret", "backups", stdout=subprocess.DEVNULL)
        (self.laptop.home / "hosts").write_text(f"{lab.HOSTS}10.77.0.1 {HOST_NAMES}\n")
        for app in APPS:
            shutil.copytree(HERE / app, self.laptop.home / app)
            (self.laptop.home / app / ".env").write_text("DB_PASSWORD=correct-horse\n")
        install_engine(self.laptop)
        for image, (files, settings) in IMAGES.items():
            changes = [f"--change={setting}" for setting in ["ENV PATH=/usr/local/bin:/usr/sbin:/usr/bin:/bin", *settings]]
            self.laptop.run("podman", "import", "-q", *changes, lab.OUT / f"{files}.tar", f"docker.io/{image}")
        self._checked = time.time()
        self._known: set[tuple[str, str, str]] = set()

    def rent(self, *numbers: int) -> None:
        self.machines = self.provider.rent(*numbers)
        (self.laptop.home / "addresses").write_text(" ".join(self.provider.addresses))

    def start_receiver(self) -> str:
        """Returns the URL of a webhook."""
        self.laptop.start("/usr/bin/python3", HERE / "receiver.py", ADDRESS, RECEIVER_PORT, stdout=subprocess.DEVNULL)
        return f"http://{ADDRESS}:{RECEIVER_PORT}/"

    def delegate(self, zone: str, records: list[str]) -> None:
        """Does what the operator does at the DNS provider, and gives the machines a resolver that sees it."""
        internet.delegate(self.laptop, [*records, *(f"{host}. CNAME {zone}." for host in HOST_NAMES.split())])
        for machine in self.machines:
            machine.write("/etc/resolv.conf", f"nameserver {internet.RESOLVER}\n")

    def edit(self, app: str, old: str, new: str) -> None:
        file = self.laptop.home / app / "compose.yaml"
        assert old in file.read_text(), f"{file} lacks {old}"
        file.write_text(file.read_text().replace(old, new))

    def create_accounts(self) -> None:
        self._retry("pryvd exec -T blog/wordpress -- php <blog/install.php >blog.login && grep -q '^ana:' blog.login")
        gitea = "pryvd exec -T -u git gitea/server -- gitea admin user"
        self._retry(f"{gitea} create --admin --username ana --password correct-horse1 --email ana@example.com --must-change-password=false")
        self.laptop.run("sh", "-ec", f'token=$({gitea} generate-access-token -u ana --scopes all --raw); echo "ana:$token" >gitea.login')
        # A request that has timed out may still have created the repository.
        until("Gitea is served", lambda: json.loads(self.gitea("GET", "user/repos")) or self.gitea("POST", "user/repos", "--json", '{"name": "notes", "auto_init": true}'))

    def start_users(self) -> None:
        for app in APPS:
            self.laptop.start("/usr/bin/python3", HERE / "user.py", "write", app, stdout=subprocess.DEVNULL)

    def gitea(self, method: str, path: str, *options: str) -> str:
        login = (self.laptop.home / "gitea.login").read_text().strip()
        return self.laptop.run("curl", "-fsS", "-m", "30", "--cacert", "root.pem", "-u", login, "-X", method, *options, f"https://git.example.com/api/v1/{path}")

    def writes(self, app: str) -> list[Write]:
        return self._read(f"{app}.jsonl")

    def visits(self, app: str) -> list[Write]:
        return self._read(f"{app}-visits.jsonl")

    def requests(self, app: str, start: float, end: float) -> list[Write]:
        """Returns the writes and visits that were sent in that time, once each has had its answer or its timeout."""
        until(f"the requests to {app} have ended", lambda: any(visit.sent > end + MAX_REQUEST for visit in self.visits(app)))
        return [request for request in self.writes(app) + self.visits(app) if start <= request.sent <= end]

    def first_answer(self, app: str, since: float) -> float:
        """Returns when the first visit succeeded that was sent after that time."""
        return min(until(f"{app} answers", lambda: [visit.answered for visit in self.visits(app) if visit.sent > since and not visit.error]))

    def _read(self, name: str) -> list[Write]:
        record = self.laptop.home / name
        return [Write(**json.loads(line)) for line in record.read_text().split("\n")[:-1]] if record.exists() else []

    def instance(self, app: str) -> dict:
        return next(item for item in self.laptop.json("component", "show", app)["component"]["instances"] if item["id"] == f"{app}/0")

    def containers_started(self, app: str) -> float:
        """Returns when the engine started the last container that uses the application's files."""
        node = self.instance(app)["node"]
        machine, = (item for item in self.machines if item.name == node)
        containers = machine.run("podman", "ps", "-q", "--filter", f"name=pryvd-{app}-0-").stdout.split()
        return max(map(int, machine.run("podman", "inspect", "--format", "{{.State.StartedAt.UnixMilli}}", *containers).stdout.split())) / 1000

    def wait_for_uploads(self, since: float) -> None:
        until("both users upload again", lambda: all(any(write.kind == "file" and write.sent > since and not write.error for write in self.writes(app)) for app in APPS), patience=300)

    def check_all_files(self) -> None:
        """Makes the end of this step download all uploads, instead of only the recent ones."""
        self._checked = 0

    def finish_step(self, started: float) -> dict[str, Outcome]:
        self.wait_for_uploads(time.time())
        since, self._checked = min(self._checked, started) - 60, time.time()
        return {app: self._outcome(app, started, since) for app in APPS}

    def _outcome(self, app: str, started: float, since: float) -> Outcome:
        writes = self.writes(app)
        found = json.loads(until(f"{app} is checked", lambda: self.laptop.run("/usr/bin/python3", HERE / "user.py", "check", app, since)))
        lost = [write for write in writes if not write.error and write.name not in found[write.kind] and (app, write.kind, write.name) not in self._known]
        broken = [name for name in found["broken"] if (app, "broken", name) not in self._known]
        self._known |= {(app, write.kind, write.name) for write in lost} | {(app, "broken", name) for name in broken}
        before = max((write.answered for write in writes if write.kind == "file" and not write.error and write.answered < started), default=started)
        return Outcome([write for write in writes if write.answered >= before], lost, broken)

    def _retry(self, script: str) -> None:
        """Neither compose file has health checks, so a database may still be starting."""
        until(f"this works: {script}", lambda: self.laptop.run("sh", "-ec", script) is not None)
