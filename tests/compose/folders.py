"""Mounted folders: random edits on both sides, and the manuals of applications that keep their data in such folders."""

import itertools
import os
import random
import re
import shutil
import signal
from pathlib import Path

from sequences import install, service
from sides import Pair, lab, serve_registry

GUIDE = Path(__file__).resolve().parents[2] / "docs/guides/leaving.md"
NAMES = ["a", "b", "c", "d"]
COMMANDS = ["up -d", "up -d worker", "restart web", "start worker", "run --rm -T --no-deps web true", "run --rm -T -v ./files:/mounted db true"]
CONFLICT = 5
SQLITE = r"SQLite format 3\0"


def content(folder: Path) -> dict[str, str]:
    return {name: (folder / name).read_text() for name in NAMES if (folder / name).exists()}


def put(file: Path, text: str | None) -> None:
    if text is None:
        file.unlink(missing_ok=True)
    else:
        file.write_text(text)


class Editors:
    """Two checkouts and an application. Under docker compose they share one folder, which gets each edit that pryvd accepts."""

    def __init__(self, pair: Pair, **settings: str) -> None:
        self.pair, self.checkout, self.numbers = pair, ".", itertools.count()
        self.seen: set[tuple[str, str]] = set()
        self.shared = pair.docker.folder / "files"
        project = install(pair, files="./files", worker=service("worker", "1", "./files"))
        project["name"] = pair.pryvd.project
        project["x-pryvd"] |= settings
        for checkout in (".", "second", "fresh"):
            pair.write(f"{checkout}/compose.yaml", project)
            pair.write(f"{checkout}/broken.yaml", {"services": {"web": {"command": "busybox false"}}})
        pair.write("files/a", "first\n")
        pair.run("compose up -d && data pull")

    @property
    def local(self) -> Path:
        return self.pair.pryvd.folder / self.checkout / "files"

    def pryvd(self, line: str) -> None:
        self.pair.only_pryvd(f"cd {self.checkout} && {line}")

    def write_live(self) -> None:
        name = random.choice(NAMES)
        command = random.choice([f"echo app{next(self.numbers)} >/data/{name}"] * 3 + [f"rm -f /data/{name}"])
        self.pair.run(f"compose exec -T web sh -c '{command} && busybox sync'")

    def edit(self) -> None:
        name, live, before = random.choice(NAMES), content(self.shared), content(self.local)
        self.seen |= {(self.checkout, known) for known in before.values()}
        text = None if name in before and random.random() < 0.25 else f"edit{next(self.numbers)}\n"
        put(self.local / name, text)
        command = random.choice(COMMANDS)
        verb, rest = command.split(" ", 1)
        self.pryvd("compose stop worker" if verb == "start" else ":")
        lab.say(f"{self.checkout}: {name} = {text!r}, {command}")
        result = self.pair.pryvd.shell(f"cd {self.checkout} && compose {command}")
        is_unseen = text is not None and live.get(name, "").startswith("app") and (self.checkout, live[name]) not in self.seen
        assert result.returncode == CONFLICT or (result.returncode == 0 and not is_unseen), result
        is_sent = not re.search(f"stay as they are: .*files/{name}", result.stderr)
        if result.returncode == CONFLICT:
            assert f"./files/{name}" in result.stderr and content(self.shared) == self.live(), result
            is_sent = random.random() < 0.5
            self.pryvd(f"compose {verb} --prefer {'local' if is_sent else 'cluster'} {rest}")
        if is_sent:
            put(self.shared / name, text)

    def live(self) -> dict[str, str]:
        return {name: self.pair.pryvd.shell(f"compose exec -T web cat /data/{name}").stdout for name in content(self.shared)}

    def pull(self) -> None:
        self.pryvd("data pull")
        assert content(self.local) == content(self.shared), content(self.local)

    def push(self) -> None:
        put(self.local / random.choice(NAMES), f"pushed{next(self.numbers)}\n")
        self.pryvd("data push ./files --yes")
        for name in NAMES:
            put(self.shared / name, content(self.local).get(name))

    def switch(self) -> None:
        self.checkout = "second" if self.checkout == "." else "."
        self.pull()
        self.pryvd("compose up -d --yes")

    def clone(self) -> None:
        self.pair.only_pryvd("cd fresh && compose up -d --yes")
        self.pryvd("compose up -d --yes")

    def roll_back(self) -> None:
        self.pull()
        name = random.choice(NAMES)
        before = content(self.local).get(name)
        put(self.local / name, "regretted\n")
        self.pryvd(f"compose up -d && compose exec -T web cat /data/{name} | grep regretted")
        self.pryvd(f"pryvd component rollback {self.pair.pryvd.project} --yes")
        self.revert(name, before)

    def fail(self) -> None:
        """The cluster rolls a failed update back by itself."""
        self.pull()
        name = random.choice(NAMES)
        before = content(self.local).get(name)
        put(self.local / name, "broken\n")
        self.pair.only_pryvd(f"cd {self.checkout} && compose -f compose.yaml -f broken.yaml up -d", code=1, says=f"./files/{name}")
        self.revert(name, before)

    def revert(self, name: str, text: str | None) -> None:
        """Until the next command, the reverted file counts as an unsent edit, which no later pull would replace."""
        put(self.local / name, text)
        self.pull()

    def restart(self) -> None:
        self.pryvd(f"pryvd restart {random.choice(['web', 'worker'])} --yes")

    def shuffle(self, rounds: int) -> None:
        steps = [self.write_live] * 4 + [self.edit] * 5 + [self.pull, self.push, self.switch, self.clone, self.roll_back, self.fail, self.restart]
        for _ in range(rounds):
            for step in random.sample(steps, len(steps)):
                step()
                self.pair.compare()


def mounted(pair: Pair) -> None:
    Editors(pair).shuffle(rounds=2)


def mounted_failover(pair: Pair) -> None:
    """The records move with the data, and a failover sends nothing."""
    editors = Editors(pair, standby="continuous")
    editors.shuffle(rounds=1)
    pair.pryvd.cut_home()
    pair.compare(seconds=120)
    editors.shuffle(rounds=1)
    for machine in set(pair.pryvd.machines) - set(pair.pryvd.running):
        machine.power_on()
        serve_registry(machine)


def vaultwarden(pair: Pair) -> None:
    """Its admin page writes config.json, which users also edit. The backup is an archive of the folder, with an SQLite database."""
    install(pair, files="./vw-data")
    _, first = pair.run("compose up -d")
    assert "./vw-data is in the cluster. 'pryvd data pull'" in first.stderr, first
    store = f"compose exec -T web sh -c 'printf \"{SQLITE}%s\" $0 >/data/db.sqlite3; echo $0 >/data/$0.attachment'"
    pair.run(f"{store} saved && compose exec -T web sh -c 'echo signups=true >/data/config.json'")
    pair.run("data pull && sed -i s/true/false/ vw-data/config.json && compose restart")
    pair.run("compose down && data pull && tar -cf backup.tar vw-data && compose up -d")
    pair.run(f"{store} damaged && data pull && compose down && rm -r vw-data && tar -xf backup.tar")
    pair.only_pryvd("compose up -d", code=CONFLICT, says="pryvd data push ./vw-data")
    pair.run("data push ./vw-data --yes && compose up -d")


def mailserver(pair: Pair) -> None:
    """A one-off container generates lists that users extend. The backup keeps the owners of the mailboxes."""
    project = install(pair, files="./dms/config")
    project["services"]["web"]["volumes"] += ["./dms/mail:/mail", "./rules.cf:/etc/rules.cf:ro", "./state.json:/state.json"]
    pair.write("compose.yaml", project)
    pair.write("rules.cf", "open\n")
    pair.write("state.json", "first\n")
    pair.run("compose run --rm --no-deps -T web sh -c 'echo ann >/data/accounts.cf; echo generated >>/state.json' && compose up -d")
    pair.run("compose exec -T web sh -c 'echo letter >/mail/ann; busybox chown 5000:5000 /mail /mail/ann; busybox chmod 640 /mail/ann'")
    pair.only_pryvd("data pull && pryvd component plan compose.yaml")
    pair.run("data pull && echo bob | tee -a dms/config/accounts.cf state.json >rules.cf && compose restart web")
    pair.prints("compose exec -T web cat /etc/rules.cf /state.json")
    pair.run("data pull && tar -cf backup.tar dms && compose exec -T web rm /mail/ann")
    pair.run("compose down && rm -r dms && tar -xf backup.tar && data push ./dms/mail --yes && compose up -d")
    pair.prints("compose exec -T web sh -c 'cat /mail/ann; busybox stat -c \"%u:%g %a\" /mail /mail/ann'")


def authentik(pair: Pair) -> None:
    """A major upgrade of PostgreSQL: dump, stop, save and remove the volume, start the new version alone, and load the dump."""
    project = install(pair)
    pair.run("compose up -d && compose exec -T db sh -c 'echo 12 >/data/PG_VERSION; echo users >/data/table'")
    pair.run("compose exec -T db cat /data/table >dump && compose down")
    pair.only_pryvd("data pull authentik_rows --to saved && cat saved/PG_VERSION && data push rows --empty --yes", says="12\n")
    assert pair.docker.shell("docker volume rm authentik_rows").returncode == 0
    project["services"]["db"] = service("db", "2", "rows")
    pair.write("compose.yaml", project)
    pair.run("compose pull && compose up --force-recreate -d db")
    pair.run("compose exec -T db sh -c 'cat >/data/table' <dump && compose up --force-recreate -d")


def leaving(pair: Pair) -> None:
    """Follows the guide, and finds the same files under docker compose."""
    install(pair, files="./files")
    pair.only_pryvd("compose up -d && compose exec -T db sh -c 'echo order >/data/table' && compose exec -T web sh -c 'echo photo >/data/a'")
    expected = pair.pryvd.containers()
    pull, override, start = re.findall(r"```\w+\n(.*?)```", GUIDE.read_text(), re.DOTALL)
    pair.only_pryvd(f"set -e\n{pull.replace('sudo ', '')}")
    shutil.copytree(pair.pryvd.folder, pair.docker.folder, dirs_exist_ok=True)
    pair.write("compose.override.yaml", override)
    result = pair.docker.shell(start.replace("docker compose", "compose"))
    assert result.returncode == 0, result
    lab.until("docker compose has the same files", lambda: pair.docker.containers() == expected)


def busy(pair: Pair) -> None:
    """A pull gets one moment of two folders, although the service counts up in one after the other."""
    count = "i=0; while :; do i=$$((i+1)); for to in /first /second; do echo $$i >$$to/.new; busybox mv $$to/.new $$to/count; done; done"
    counter = service("counter", "1", "files", command=["sh", "-c", count], stop_grace_period="100ms")
    counter["volumes"] += ["./first:/first", "./second:/second"]
    install(pair, counter=counter)
    pair.only_pryvd("compose up -d && data pull --dry-run && test ! -e first/count", says="would fetch")
    counts = []
    for _ in range(5):
        pair.only_pryvd("data pull")
        first, second = (int((pair.pryvd.folder / name / "count").read_text()) for name in ("first", "second"))
        assert first - second in (0, 1), (first, second)
        counts.append(first)
    assert counts == sorted(set(counts)), counts
    pair.only_pryvd("compose down")


def upgraded(pair: Pair) -> None:
    """A project that the previous release has deployed needs no manual step, and its scripts keep working."""
    project = install(pair, files="./files")
    project["services"]["web"]["volumes"] += ["./state.json:/state.json", "./copied:/copied"]
    pair.write("compose.yaml", project)
    for path in ("files/a", "files/b", "files/c", "files/d", "state.json"):
        pair.write(path, "first\n")
    pair.run("compose up -d && compose exec -T web sh -c 'echo live | busybox tee /data/a /data/b /copied/page; rm /data/c'")
    pair.only_pryvd("compose cp web:/copied . && compose exec -T web sh -c 'echo newer >/copied/page'")
    started = "compose exec -T web busybox cut -d ' ' -f22 /proc/1/stat"
    before = pair.pryvd.shell(started).stdout
    upgrade(pair.pryvd.machines)

    pair.only_pryvd("compose up -d")
    assert pair.pryvd.shell(started).stdout == before, "the project was restarted"
    pair.run("echo edit >files/d && echo edit >state.json && compose up -d")
    pair.only_pryvd("compose exec -T web cat /state.json /copied/page", says="edit\nnewer\n")
    pair.write("files/b", "edit\n")
    pair.only_pryvd("compose up -d", code=CONFLICT, says="./files/b")
    pair.only_pryvd("compose up -d --prefer local", says="made in the cluster to ./files/b")
    pair.run("data pull --prefer cluster && compose up -d")
    pair.prints("cat files/?")


def upgrade(nodes: list[lab.Machine]) -> None:
    for node in nodes:
        assert node.program != lab.PRYVD, "RELEASED must name the previous release, and this sequence must come first"
        daemon = f"^{node.program} run "
        for pid in node.find(daemon):
            os.kill(pid, signal.SIGTERM)
        lab.until("the daemon has stopped", lambda: not node.find(daemon))
        node.program = lab.PRYVD
        node.start_daemon()
        lab.until("the daemon answers", lambda: lab.attempt(*node.command("component", "list")).returncode == 0)


ALL = (upgraded, mounted, busy, vaultwarden, mailserver, authentik, leaving, mounted_failover)
