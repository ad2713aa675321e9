#!/usr/bin/env python3
"""Cuts a project's machine off and then switches it off, while clients record what the project tells them. Requires root.

Usage: confirmations.py [FAULT...]     ROUNDS faults follow each other in the order of SEED. ENGINE=docker chooses that engine.
Nothing that a client was told may be missing afterwards. The step "silences" instead pauses the machine, its network or the leader.
"""

import contextlib
import json
import os
import random
import shutil
import signal
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
sys.path[:0] = [str(HERE.parent / "postgres"), str(HERE / "ledger")]
from clients import CLIENTS, OUTSIDER, RACING, Clients
from lab import Machine, attempt, create_cluster, enter, run, say, until

SEED = int(os.environ.get("SEED") or 1)
# The longest time between the cut of the link and that of the power, in seconds.
MAX_GAP = 0.3
LEASE_SECONDS, FLUSH_SECONDS = 4, 2
# After a power cut, ext4 can leave zeros at the end of a file that was not flushed, and Redis refuses such a log.
CUT_ZEROS = ("/usr/bin/python3", "-S", "-c", """import glob, os
for path in glob.glob("/data/appendonlydir/*.incr.aof"):
    if (end := open(path, "rb").read().find(0)) >= 0:
        os.truncate(path, end)""")
chance = random.Random(SEED)


class Ledger:
    def __init__(self, machines: list[Machine]) -> None:
        self.machines, self.clients, self.ended = machines, Clients(), threading.Event()
        create_cluster(machines)
        run(HERE / "ledger/image.sh", "image.tar")
        first = machines[0]
        first.import_image("localhost/ledger:1", "image.tar")
        run("sh", "-ec", "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=ledger.example -keyout key -out crt; cat crt key >site.pem")
        first.pryvd("var", "set", "--secret", "https.pem=@site.pem")
        proxy = first.pryvd("https", "export").split("\n---\n")[0]
        Path("proxy.yaml").write_text(proxy + '\n---\ncomponent: certificates\ncount: 0\ncommand: ["true"]\nports: {challenge: auto}\n')
        first.pryvd("component", "apply", "proxy.yaml", "--yes")
        shutil.copy(HERE / "ledger/compose.yaml", ".")
        run("env", f"PRYVD_CONTAINER_ENGINE={first.folder}/engine.sock", *first.command("compose", "up", "-d", "--yes"))

    def instance(self, asked: Machine) -> dict[str, Any]:
        instance = asked.api("Components/GetComponent", name="ledger").get("component", {}).get("instances", [{}])[0]
        return instance | {"standby": instance.get("standby") or {}}

    def jobs(self, asked: Machine) -> list[dict[str, Any]]:
        return asked.api("Jobs/ListJobs").get("jobs", [])

    def settle(self) -> None:
        """Waits until the project is protected again, and requires everything that it has told."""

        def protected() -> dict[str, Any] | None:
            instance = self.instance(self.machines[0])
            is_idle = all(job["state"] in ("done", "failed", "cancelled") for job in self.jobs(self.machines[0]))
            return instance if instance["standby"].get("inSync") and instance["standby"].get("gated") and is_idle and instance["state"] == "healthy" else None

        for machine in self.machines:
            until("all nodes are back", lambda: json.dumps(machine.api("Nodes/ListNodes")).count('"state": "ready"') == 3)
        instance = until("the standby is in sync behind the gate", protected, seconds=180)
        order = [instance["node"], instance["standby"]["node"]]
        self.home, self.standby, self.third = sorted(self.machines, key=lambda machine: [*order, machine.name].index(machine.name))
        [missing] = until("all services answer", lambda: (found := self.clients.find_missing(self.home)) is not None and [found])
        assert not missing, f"{len(missing)} names are gone that clients were told: {missing[:20]}"

    def await_confirmations(self, *kinds: str) -> None:
        before = self.clients.counts()
        deadline = time.monotonic() + 90
        while silent := [kind for kind in kinds if self.clients.counts()[kind] <= before[kind]]:
            assert time.monotonic() < deadline, f"these clients get no confirmation: {silent}"
            time.sleep(0.05)

    def await_alert(self, code: str) -> None:
        until(f"the alert {code} is raised", lambda: code in json.dumps(self.third.api("Cluster/GetStatus")), seconds=120)

    @contextlib.contextmanager
    def in_use(self) -> Iterator[None]:
        self.ended = threading.Event()
        for kind, client in CLIENTS.items():
            self.clients.start(kind, client, self.home, self.ended)
        self.await_confirmations("call", *CLIENTS.keys() - {"exit"})
        yield
        self.ended.set()

    @contextlib.contextmanager
    def cut_link(self) -> Iterator[None]:
        """The clients still reach the home. The rules are on the other machines, where a reload of its firewall leaves them alone."""
        rule = f"table inet cut {{ chain input {{ type filter hook input priority -300; ip saddr {self.home.address} drop; }}; }}"
        for machine in (self.third, self.standby):
            machine.shell(f"nft '{rule}'")
        RACING.set()
        yield
        RACING.clear()
        for machine in (self.third, self.standby):
            machine.shell("nft delete table inet cut")

    def cut_power(self) -> None:
        time.sleep(chance.uniform(0, MAX_GAP))
        self.home.cut_power()
        self.ended.set()

    def fail_over(self, claim: str = "No confirmed write is lost") -> None:
        until("the project fails over", lambda: self.instance(self.third).get("node") == self.standby.name)
        until("the failover reports what it has kept", lambda: claim in max(self.jobs(self.third), key=lambda job: int(job["id"]))["message"])


def kill(machine: Machine, arguments: str) -> None:
    for pid in machine.find(f"^[^ ]*pryvd(-mirror)? {arguments} "):
        os.kill(pid, signal.SIGKILL)


@contextlib.contextmanager
def stopped(pids: list[int]) -> Iterator[None]:
    def send(sign: int) -> None:
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, sign)

    # nsenter stops together with its child.
    pids = pids + [int(pid) for pid in attempt("ps", "-o", "ppid=", *pids).stdout.split() if int(pid) not in (*pids, 1, os.getpid())]
    send(signal.SIGSTOP)
    yield
    send(signal.SIGCONT)


def power(ledger: Ledger) -> None:
    with ledger.cut_link():
        ledger.cut_power()
    ledger.fail_over()
    ledger.home.power_on()


def home_returns_first(ledger: Ledger) -> None:
    """The other daemons hang meanwhile, so that they cannot miss it. Its disk lacks the last writes."""
    with stopped([pid for machine in (ledger.standby, ledger.third) for pid in machine.find("^[^ ]*pryvd run ")]):
        with ledger.cut_link():
            ledger.cut_power()
        ledger.home.power_on()
        until("the daemon listens", ledger.home.socket.exists)
    ledger.fail_over()


def standby_reboots_first(ledger: Ledger) -> None:
    ledger.standby.cut_power()
    ledger.standby.power_on()
    ledger.await_confirmations("row")
    ledger.settle()
    power(ledger)


def firewall_is_reloaded(ledger: Ledger) -> None:
    ledger.home.shell("nft flush ruleset")
    ledger.await_confirmations("row", "call")
    with ledger.cut_link():
        ledger.home.shell("nft flush ruleset")
        ledger.cut_power()
    ledger.fail_over()
    ledger.home.power_on()


def engine_restarts(ledger: Ledger) -> None:
    [engine] = ledger.home.find("^(dockerd|podman .* system service) ")
    os.kill(engine, signal.SIGTERM)
    until("the engine has ended", lambda: engine not in ledger.home.processes())
    (ledger.home.folder / "engine.sock").unlink(missing_ok=True)
    ledger.home.start_engine()
    ledger.settle()
    ledger.await_confirmations("row", "redis", "mariadb")
    power(ledger)


def sender_is_killed(ledger: Ledger) -> None:
    """The first new sender catches up. The second one has writes that the standby lacks, and no leader."""
    kill(ledger.home, "mirror-process send")
    until("the standby leaves sync", lambda: not ledger.instance(ledger.third)["standby"].get("inSync") or "mirror exited" in json.dumps(ledger.instance(ledger.third)))
    ledger.await_confirmations("row")
    ledger.settle()
    ledger.await_confirmations("row", "redis", "mariadb")
    with ledger.cut_link():
        time.sleep(chance.uniform(0, MAX_GAP))
        kill(ledger.home, "mirror-process send")
        time.sleep(chance.uniform(0, 3))
        ledger.cut_power()
    ledger.fail_over()
    ledger.home.power_on()


def daemon_is_killed(ledger: Ledger) -> None:
    kill(ledger.home, "run")
    ledger.await_confirmations("row")
    power(ledger)


def container_has_the_nodes_network(ledger: Ledger) -> None:
    ledger.clients.start("outsider", OUTSIDER, ledger.home, ledger.ended)
    ledger.await_confirmations("outsider")
    power(ledger)


def standby_is_lost_too(ledger: Ledger) -> None:
    """Nobody asks for a flush, so only the mirror's own saves the writes. The project's calls continue to the end, and may be lost."""
    ledger.ended.set()
    time.sleep(2 * FLUSH_SECONDS)
    with stopped(ledger.third.find("^[^ ]*pryvd run ")):
        ledger.standby.cut_power()
        ledger.home.cut_power()
        ledger.clients.told["call"].clear()
        ledger.home.power_on()
    ledger.await_alert("unflushed_writes_lost")
    ledger.standby.power_on()


def home_crashes_out_of_sync(ledger: Ledger) -> None:
    """The standby cannot take over, so confirmed writes may be lost. An alert must say so, and the standby must keep what it had."""
    ledger.standby.shell("nft 'table inet cut { chain input { type filter hook input priority -300; tcp dport 7414 drop; }; }'")
    until("the standby leaves sync", lambda: not ledger.instance(ledger.third)["standby"].get("inSync"))
    ledger.await_confirmations("row")
    ledger.cut_power()
    ledger.standby.shell("nft delete table inet cut")
    ledger.home.power_on()
    for names in ledger.clients.told.values():
        names.clear()
    ledger.await_alert("unflushed_writes_lost")
    until("the standby's state is kept", lambda: "diverged" in ledger.third.pryvd("data", "list", "ledger"), interval=1)
    until("Redis' log is repaired", lambda: attempt(*ledger.third.command("compose", "run", "--rm", "-T", "--no-deps", "redis", *CUT_ZEROS)).returncode == 0)


def silences(ledger: Ledger) -> None:
    """A container may start again only on another machine."""

    def processes() -> list[int]:
        return ledger.home.find("^(redis-server|mariadbd|/usr/bin/python3 -S /app.py)")

    home, before, seconds = ledger.home, processes(), chance.uniform(1, 10)
    leader = json.loads(home.pryvd("status", "-o", "json"))["leader"]
    ways = {
        "the network": ledger.cut_link,
        "the machine": lambda: stopped(home.processes()),
        "the leader": lambda: stopped(next(machine for machine in ledger.machines if machine.name == leader).find("^[^ ]*pryvd run ")),
    }
    with ways[what := chance.choice(list(ways))]():
        time.sleep(seconds)
    until("the project serves or has moved", lambda: ledger.instance(ledger.third).get("node") == ledger.standby.name or ledger.clients.find_missing(home) is not None)
    ledger.settle()
    say(f"  {what} was silent for {seconds:.1f} s, and the project {'stayed' if ledger.home is home else 'failed over'}")
    assert ledger.home is not home or processes() == before, "the project has restarted without a failover"
    if ledger.home is home and what == "the network" and seconds > LEASE_SECONDS:
        ledger.await_alert("lease_lapsed")


FAULTS = [power, home_returns_first, standby_reboots_first, firewall_is_reloaded, engine_restarts, sender_is_killed, daemon_is_killed, container_has_the_nodes_network]
STEPS = {step.__name__: step for step in [*FAULTS, standby_is_lost_too, home_crashes_out_of_sync, silences]}


def main() -> None:
    chosen, folder = [STEPS[name] for name in sys.argv[1:]] or FAULTS, Path(f"/tmp/pryvd-gate-{time.time_ns() // 1000}")
    rounds = int(os.environ.get("ROUNDS") or len(chosen))
    steps = [step for _ in range(rounds) for step in chance.sample(chosen, len(chosen))][:rounds]
    enter(folder)
    say(f"seed {SEED}, logs in {folder}")
    machines = [Machine(number, disk_gb=8) for number in (1, 2, 3)]
    try:
        ledger = Ledger(machines)
        ledger.settle()
        for step in steps:
            say(step.__name__)
            with ledger.in_use():
                step(ledger)
            ledger.settle()
            say(f"  nothing is missing of {ledger.clients.counts()}")
    except AssertionError:
        for machine in [machine for machine in machines if machine.pid]:
            print(attempt(*machine.inside, "sh", "-c", f"tail {machine.data}/pryvd/mirrors/*/log").stdout)
            print(attempt(*machine.command("component", "show", "ledger", seconds=5)).stdout, attempt(*machine.command("job", "list", seconds=5)).stdout)
        raise
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    print(f"{len(steps)} passed, 0 failed, 0 skipped")


main()
