#!/usr/bin/python3
"""postfix.py IMAGE: a real Postfix sees a stranger's address through every node, before and after a failover, and does not relay.

Requires root. postfix.sh makes the image.
"""

import smtplib
import sys
import time
from pathlib import Path
from typing import Any

sys.path.append(str(Path(__file__).resolve().parent.parent / "postgres"))
import lab

PROJECT = """services:
  postfix:
    image: localhost/postfix:1
    restart: always
    ports: [{ published: 25, target: 25, x-pryvd: { public: all_nodes } }]
    volumes: ["queue:/var/spool/postfix"]
volumes: { queue: {} }
"""
# Both addresses belong to the lab's switch. Only the second is in a network for which Postfix relays.
STRANGER, NEIGHBOUR = "203.0.113.9", "10.77.0.254"


def try_relay(client: str, node: lab.Machine) -> tuple[int, bytes] | None:
    try:
        with smtplib.SMTP(node.address, 25, "client.example", timeout=5, source_address=(client, 0)) as session:
            session.helo()
            session.mail("sender@client.example")
            return session.rcpt("victim@elsewhere.example")
    except OSError:
        return None


def start_engine_last(node: lab.Machine) -> None:
    """At boot, nothing orders the two. Docker drops routed packets from its first moments on, and creates its chains later."""
    if lab.ENGINE == "docker":
        node.shell("iptables -P FORWARD DROP")
    node.start_daemon()
    lab.until(f"{node.name} forwards the port", lambda: node.shell("cat /proc/sys/net/ipv4/ip_forward").strip() == "1")
    node.start_engine()


def expect_no_relay(nodes: list[lab.Machine], seconds: int = 90) -> None:
    for node in nodes:
        code, reply = lab.until(f"Postfix answers through {node.name}", lambda: try_relay(STRANGER, node), seconds, interval=1)
        assert code in (454, 554) and f"client={STRANGER}".encode() in reply, f"through {node.name}: {code} {reply!r}"
        accepted = try_relay(NEIGHBOUR, node)
        assert accepted and accepted[0] == 250, f"a private address may not relay through {node.name}: {accepted}"
        lab.say(f"through {node.name}, Postfix refuses {STRANGER}")


def main() -> None:
    image = Path(sys.argv[1]).resolve()
    lab.enter(Path(f"/tmp/pryvd-postfix-{time.time_ns() // 1000}"))
    lab.run("ip", "address", "add", f"{STRANGER}/32", "dev", "switch")
    nodes = [lab.Machine(number, disk_gb=8) for number in (1, 2, 3)]

    def instance() -> Any:
        return next(node for node in nodes if node.pid).api("Components/GetComponent", name="mail")["component"]["instances"][0]

    try:
        for node in nodes:
            node.shell(f"ip route add {STRANGER} via {NEIGHBOUR}")
        lab.create_cluster(nodes)
        for node in nodes:
            node.import_image("localhost/postfix:1", str(image), 'CMD ["postfix", "start-fg"]')
        lab.until("three nodes vote", lambda: [member["role"] for member in nodes[0].api("Cluster/GetStatus")["members"]] == ["voter"] * 3)
        Path("mail").mkdir()
        Path("mail/compose.yaml").write_text(PROJECT)
        nodes[0].pryvd("up", "mail/compose.yaml", "--yes")
        expect_no_relay(nodes)

        lab.until("the standby is in sync", lambda: instance().get("standby", {}).get("inSync"), interval=1)
        home = next(node for node in nodes if node.name == instance()["node"])
        home.cut_power()
        expect_no_relay([node for node in nodes if node is not home])

        home.boot()
        home.shell("echo 0 >/proc/sys/net/ipv4/ip_forward")
        home.shell(f"ip route add {STRANGER} via {NEIGHBOUR}")
        start_engine_last(home)
        expect_no_relay(nodes, seconds=20)
    finally:
        for node in nodes:
            node.keep_logs()


if __name__ == "__main__":
    main()
