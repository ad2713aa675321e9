#!/usr/bin/env python3
"""Plays each outcome of an update with default settings, all at once on one cluster. Requires root."""

import argparse
import json
import os
import pty
import signal
import subprocess
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from shops import IMAGES, Shop, Site, open_site, say, until

CHECK = {"test": ["CMD", "cat", "/tmp/ready"], "interval": "5s", "retries": 2}
FROZEN_SECONDS = 25
RETURNED = "its data returns to that time"


def require(result: subprocess.CompletedProcess[str], code: int, *texts: str) -> None:
    output = result.stdout + result.stderr
    assert result.returncode == code and all(text in output for text in texts), f"expected {code} and {texts}: [{result.returncode}] {output}"


def await_alert(shop: Shop, severity: str, seconds: int = 60) -> None:
    def is_raised() -> bool:
        alerts = shop.site.ask("Cluster/GetStatus").get("needs", [])
        return any((alert["code"], alert["severity"]) == ("update_stopped", severity) and f"component/{shop.name}" in json.dumps(alert) for alert in alerts)

    until(f"{shop.name} raises a {severity} alert", is_raised, seconds, interval=3)


def working(site: Site) -> None:
    """A migration outlasts its failed checks, and the update is done when it is healthy."""
    shop = Shop(site, "working")
    shop.web["healthcheck"] = CHECK
    shop.web["environment"]["SECONDS_OF_WORK"] = "40"
    require(shop.create().up("slow"), 0)
    shop.verify(2)


def harmless(site: Site) -> None:
    """Only the code returns if the new version has touched no data, or if no program has changed."""
    shop = Shop(site, "harmless").create()
    require(shop.up("refuse"), 1, "was rolled back", "has not changed the data")
    shop.verify(1)
    shop.web["command"] = ["app", "serve", "1", "succeed", "3"]
    shop.web["environment"]["PATH"] = "/nowhere"
    shop.save()
    require(shop.pryvd("up", shop.file, "--yes"), 1, "was rolled back")
    shop.verify(1)


def return_unheard(shop: Shop) -> None:
    shop.create().web["image"] = IMAGES[1]
    require(result := shop.up("fail"), 1, "was rolled back", RETURNED)
    shop.verify(1)
    copies = json.loads(shop.pryvd("data", "list", shop.name, "-o", "json").stdout)["copies"]
    assert any(copy.get("reason") == "replaced" for copy in copies), f"the data of the failed version is gone: {copies}"
    assert "its code and data return" in result.stdout, f"the plan does not say what a failure does: {result.stdout}"


def sqlite(site: Site) -> None:
    return_unheard(Shop(site, "sqlite"))


def postgres(site: Site) -> None:
    return_unheard(Shop(site, "postgres", has_postgres=True))


def answered(site: Site) -> None:
    """The manual rollback has all writes of the old version, which serves for some seconds after the deploy."""
    shop = Shop(site, "answered")
    shop.web["environment"]["SECONDS_TO_STOP"] = "6"
    require(shop.create().up("answer"), 1, "halted", "web has answered a request", "rollback answered --data")
    await_alert(shop, "critical")
    require(shop.pryvd("rollback", shop.name, "--data", "--yes"), 0, "before the next version started")
    shop.verify(1, up_to=1)


def consumed(site: Site) -> None:
    """No visitor has seen the version, and a corrected one finds the message."""
    shop = Shop(site, "consumed").create()
    require(shop.up("consume"), 1, "halted", "made a connection")
    require(shop.up("succeed"), 0)
    shop.verify(3)


def ipv6(site: Site) -> None:
    """An engine can give every network IPv6, over which a request would be answered unseen."""
    shop = Shop(site, "ipv6")
    shop.services["tools"] = {"image": IMAGES[0], "command": ["sleep", "100000"], "restart": "always", "stop_signal": "SIGKILL"}
    address = shop.create().pryvd("exec", "-T", f"{shop.name}/tools", "ip", "-4", "-o", "address", "show", "eth0").stdout.split()[3].split("/")[0]
    bridge = json.loads(shop.home.shell(f"ip -json route get {address}"))[0]["dev"]
    shop.home.shell(f"ip address add fd00:6::1/64 dev {bridge} nodad")
    require(shop.up("fail"), 1, "halted", "its network has IPv6")


def terminal(site: Site) -> None:
    """A user's command counts as speech, and 'up' asks at once."""
    shop = Shop(site, "terminal")
    shop.services["tools"] = {"image": IMAGES[0], "command": ["sleep", "100000"], "restart": "always", "stop_signal": "SIGKILL"}
    shop.create().write_file("fail", 3)
    own, other = pty.openpty()
    with subprocess.Popen([str(word) for word in shop.command("up", shop.file)], stdin=other, stdout=other, stderr=other) as up:
        os.close(other)
        try:
            answer(own, "Continue?", "y")
            until("the update begins", lambda: shop.read().get("update"))
            while (shop.read().get("update") or {}).get("state") == "updating":
                shop.pryvd("exec", "-T", f"{shop.name}/tools", "true")
            assert "a user has run a command" in answer(own, "Your choice?", "d")
            answer(own, "Continue?", "y")
            answer(own, "code and data were rolled back", "")
            assert up.wait() == 1
        finally:
            up.kill()
    shop.verify(1)


def answer(terminal_end: int, question: str, text: str) -> str:
    shown = ""
    while question not in shown:
        try:
            shown += os.read(terminal_end, 4096).decode(errors="replace")
        except OSError as ended:
            raise AssertionError(f"'{question}' was not shown: {shown}") from ended
    os.write(terminal_end, f"{text}\n".encode())
    return shown


def routed(site: Site) -> None:
    """The project's own proxy gets no requests while the version behind it is unproven, also after a minute."""
    site.start_proxy()
    shop = Shop(site, "routed")
    shop.host, shop.options = "routed.shops.example", {"routes": {"routed.shops.example": "front-80"}}
    relay = ["nc", "-ll", "-p", "80", "-e", "nc", "web", "8000"]
    shop.services["front"] = {"image": IMAGES[0], "command": relay, "ports": ["80"], "restart": "always", "stop_signal": "SIGKILL"}
    del shop.web["ports"]
    shop.web["healthcheck"] = CHECK
    require(shop.create().up("unready"), 1, "was rolled back", RETURNED)
    shop.verify(1)


def overdue(site: Site) -> None:
    """A version that still writes at the deadline is not stopped, and an alert asks a person."""
    shop = Shop(site, "overdue")
    shop.web["environment"]["SECONDS_OF_WORK"] = "330"
    require(shop.create().up("slow", 3, "--detach"), 0)
    until("the deadline is reported", lambda: "still computing or writing after" in json.dumps(shop.read()), 400, interval=5)
    await_alert(shop, "warning")
    shop.verify(2)


def hanging(site: Site) -> None:
    """A version that makes no progress fails at the deadline."""
    shop = Shop(site, "hanging").create()
    require(shop.up("hang"), 1, "was rolled back", RETURNED)
    shop.verify(1)


def frozen_engine(site: Site) -> None:
    """An engine that answers late fails no update, and the manual rollback has the writes that were made meanwhile."""
    shop = Shop(site, "frozen").create()
    shop.web["image"] = IMAGES[1]
    require(shop.up("succeed", 3, "--detach"), 0)
    engines = [pid for machine in site.machines for pid in machine.find("system service|dockerd")]
    for pid in engines:
        os.kill(pid, signal.SIGSTOP)
    shop.is_closed.wait(FROZEN_SECONDS)
    for pid in engines:
        os.kill(pid, signal.SIGCONT)
    shop.verify(2)
    until("the update is done", lambda: (component := shop.read()) and not component.get("update"), interval=1)
    require(shop.pryvd("rollback", shop.name, "--data", "--yes"), 0)
    shop.verify(1, up_to=1)


def archived(site: Site) -> None:
    """A database that runs apart halts the update, and its archive returns to the stop of the old version."""
    Path("repository").mkdir()
    site.first.pryvd("backup", "setup", Path("repository").resolve())
    shop = Shop(site, "archived", has_postgres=True)
    shop.services["db"]["x-pryvd"], shop.options = {"archive": True}, {"standby": "none"}
    shop.web["environment"]["SECONDS_TO_STOP"] = "6"
    shop.create()
    until("the first backup", lambda: "archived.db/0" in shop.pryvd("backup", "list", shop.name).stdout, 180, interval=5)
    require(shop.up("fail"), 1, "halts instead of rolling back, because the project's database runs apart", "halted")
    shop.is_closed.set()
    require(shop.pryvd("rollback", shop.name, "--data", "--yes"), 0)
    shop.verify(1)


# These change the whole cluster, so each runs alone after the others.
LAST = (frozen_engine, archived)
# The longest come first.
CASES = {case.__name__: case for case in (overdue, hanging, routed, working, harmless, answered, postgres, sqlite, consumed, ipv6, terminal, *LAST)}


def play(site: Site, case: Callable[[Site], None]) -> bool:
    started = time.monotonic()
    try:
        case(site)
    except AssertionError:
        say(f"{case.__name__} FAILED\n{traceback.format_exc(limit=-2)}")
        return False
    say(f"{case.__name__} passed in {time.monotonic() - started:.0f} s")
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("cases", nargs="*", default=list(CASES), help=", ".join(CASES))
    parser.add_argument("--nodes", type=int, default=3)
    parser.add_argument("--parallel", type=int, default=6)
    options = parser.parse_args()
    with open_site(options.nodes) as site, ThreadPoolExecutor(options.parallel) as pool:
        cases = [CASES[name] for name in options.cases]
        results = list(pool.map(lambda case: play(site, case), [case for case in cases if case not in LAST]))
        results += [play(site, case) for case in cases if case in LAST]
        print(f"{sum(results)} passed, {results.count(False)} failed, 0 skipped")
        if not all(results):
            sys.exit(1)


if __name__ == "__main__":
    main()
