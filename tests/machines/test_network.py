"""The private network on booted machines, for processes, systemd units and containers."""

import datetime
import re
import shutil
import time

import lab
from networked import DRIVERS, PASSWORD, SERVICE, WORD, Client, Site, ipv6, now, wait
from on_machines import OnMachines, seconds_since

SSH, PEERS, PUBLISHED = 22, 7411, 8080
REDIS = 'redis-server --save "" --protected-mode no'


def redis(name, driver, node, bind="* -::*"):
    """Returns a Redis without a password, which by default listens on all IPv4 and IPv6 addresses."""
    return f"""component: {name}
{DRIVERS[driver]}
command: [sh, -c, 'set -f; exec {REDIS} --port $PRYVD_PORT_REDIS --bind {bind}']
ports: {{ redis: {{ internal: 6379 }} }}
checks: [{{ tcp: redis, every: 2s }}]
constraints: [{{ tag: node, is: {node} }}]
routes: {{ {name}.example: {{ port: redis, private: true }} }}
"""


def shop(nodes):
    """Returns a compose project. Only its service 'door' has a public port."""
    return f"""x-pryvd:
  constraints: [{{ tag: node, is: {nodes} }}]
  ports: {{ redis: {{ part: cache, port: 6379 }} }}
  home: move
networks: {{ backbone: {{ external: true }} }}
services:
  cache: {{ {SERVICE}, command: '{REDIS}', networks: [backbone] }}
  door: {{ {SERVICE}, command: '{REDIS} --port 7000', ports: ["{PUBLISHED}:7000"] }}
"""


class WithClients(OnMachines):
    site = None
    clients = []

    def _callTestMethod(self, method):
        def diagnosed():
            try:
                method()
            except Exception:
                print(f"{self.id()} failed\n{self.site.describe() if self.site else ''}", flush=True)
                raise

        super()._callTestMethod(diagnosed)

    def start(self, count):
        self.site = Site(count)
        self.addCleanup(self.site.close)
        return self.site

    def connect(self, *clients):
        self.clients = clients
        self.site.apply({client.name: client.file for client in clients})
        self.served()

    def served(self, answers=5):
        since = now()
        for client in self.clients:
            client.served(since, answers)

    def assert_answers(self, names, machine, instance=None):
        """Asks Redis under each name, from the machine's shell or from inside an instance."""
        ask = f"for name in {' '.join(names)}; do echo $name $(timeout 20 redis-cli -h $name ping); done"
        answers = machine.run(*(["pryvd", "exec", instance, "--"] if instance else []), "sh", "-c", ask).stdout
        self.assertEqual([f"{name} PONG" for name in names], answers.splitlines(), instance or machine.name)

    def assert_undisturbed(self, since):
        self.served()
        self.assertEqual({}, {client.name: errors[:3] for client in self.clients if (errors := client.errors(since))})
        self.assert_not_restarted(since)

    def assert_not_restarted(self, since):
        self.assertEqual([], [client.name for client in self.clients if client.starts(since)])


class Traffic(WithClients):
    """The servers run on n2 and n3, and their clients on n1. The tests share the machines."""

    @classmethod
    def setUpClass(cls):
        site = cls.site = Site(3)
        cls.addClassCleanup(site.close)
        with site.diagnosed():
            site.install("old")
            site.form()
            site.apply({"plain": redis("plain", "process", "n2"), "unit": redis("unit", "unit", "n3")})
            cls.port = site.instances("plain")[0]["ports"]["redis"]
            cls.open_before = [site.is_open(address, cls.port) for address in (site[1].address, ipv6(site[1]))]
            write = ["redis-cli", "-h", site[1].address, "-p", cls.port, "set", "key", WORD]
            cls.captured_before = site.capture(site[1], lambda: site[0].run(*write))
            site[0].pryvd("network", "enable", "--yes")
            site.apply({"shop": shop("n2"), "solo": redis("solo", "container", "n3")})
            pairs = [("process", "shop.internal"), ("unit", "plain.internal"), ("container", "unit.internal"), ("compose", "cache")]
            cls.clients = [Client(site[0], driver, "redis", host) for driver, host in pairs]
            site.apply({client.name: client.file for client in cls.clients})

    def setUp(self):
        self.served()
        self.since = now()

    def assert_closed(self):
        for component in ("plain", "shop"):
            self.assertFalse(self.site.is_open(self.site[1].address, self.site.instances(component)[0]["ports"]["redis"]), component)

    def test_a_capture_does_not_contain_what_the_application_wrote(self):
        self.assertGreater(self.captured_before, 0)
        self.assertEqual([0, 0, 0], [self.site.capture(machine, self.served) for machine in self.site.machines])

    def test_a_scan_finds_only_ssh_the_peer_port_and_what_was_published(self):
        self.assertEqual([True, True], self.open_before)
        self.assertEqual([SSH, PEERS, PUBLISHED], self.site.scan(self.site[1].address))
        self.assertEqual([SSH, PEERS], self.site.scan(self.site[2].address))
        self.assertEqual({SSH}, set(self.site.scan(ipv6(self.site[1]))) - {PEERS, PUBLISHED})

    def test_all_names_lead_to_their_servers_from_machines_and_containers(self):
        names = ["plain.internal", "0.unit.internal", "solo.internal", "shop.internal", "cache.shop.internal", "plain.example"]
        for machine in self.site.machines:
            self.assert_answers(names, machine)
        for instance in ("compose-to-cache/0/client", "shop/0/door", "solo/0"):
            self.assert_answers(names, self.site[0], instance)
        self.assertNotIn("plain.example", self.site[0].pryvd("route", "list").stdout)

    def test_traffic_continues_while_daemons_and_guards_restart(self):
        for machine in self.site.machines:
            machine.run("systemctl", "restart", "pryvd")
            self.site.settled()
            machine.run("systemctl", "restart", "pryvd-guard")
            self.served()
        self.assert_undisturbed(self.since)

    def test_traffic_continues_through_an_upgrade(self):
        for machine in self.site.machines:
            version, pid = machine.run("dpkg-query", "-W", "pryvd").stdout, machine.pid()
            machine.install("new")
            self.site.settled()
            self.assertNotEqual(version, machine.run("dpkg-query", "-W", "pryvd").stdout)
            self.assertNotEqual(pid, machine.pid())
        self.site[0].pryvd("network", "enable")
        self.assert_undisturbed(self.since)

    def test_traffic_continues_without_a_quorum(self):
        first, second, third = self.site.machines
        # A node that announces its stop is not declared dead for some time.
        second.sh("systemctl kill --kill-who=main --signal=KILL pryvd; systemctl stop pryvd")
        try:
            wait("n2 is dead", lambda: "dead" in first.pryvd("node", "list").stdout)
            self.served()
            third.run("systemctl", "stop", "pryvd")
            wait("the quorum is lost", lambda: first.pryvd("var", "list", "--timeout", "1s", check=False).returncode == 3)
            self.served(answers=50)
            first.run("systemctl", "restart", "pryvd")
            self.served(answers=50)
        finally:
            for machine in (second, third):
                machine.run("systemctl", "start", "pryvd")
        self.site.settled()
        self.assert_undisturbed(self.since)

    def test_traffic_is_back_after_a_flush(self):
        for machine in self.site.machines:
            count = "s=$(date +%s%3N); until nft list table inet pryvd >/dev/null; do sleep .02; done; echo $(($(date +%s%3N) - s))"
            took = machine.sh(f"nft flush ruleset; {count}").stdout.strip()
            self.measured(f"from the flush on {machine.name} to the restored table", f"{took} ms")
        self.served()
        self.assert_closed()
        self.assert_not_restarted(self.since)

    def test_traffic_is_back_after_a_reboot(self):
        self.site[1].power_off()
        self.site.boot(self.site[1])
        self.served()
        self.assert_not_restarted(self.since)

        for machine in self.site.machines:
            self.site.unplug(machine)
        start = time.monotonic()
        for machine in self.site.machines:
            self.site.boot(machine)
        self.served()
        self.measured("from the boot of all machines to answers for all clients", f"{seconds_since(start):.0f} s")
        self.assert_closed()


class Firewalls(WithClients):
    """n1 has ufw, and n2 has firewalld. The tests run the commands that pryvd's messages advise."""

    def advice(self, text, node, program):
        line = next(line for line in text.splitlines() if re.search(rf"\b{node}[: ]", line) and f"'{program} " in line)
        return re.search(rf"'({program} [^']*)'", line)[1]

    def rules(self):
        """Returns the rules of both firewalls, without their counters."""
        return self.site[0].sh("iptables -S | grep ufw").stdout, self.site[1].run("nft", "-s", "list", "table", "inet", "firewalld").stdout

    def assert_reachable(self):
        self.served()
        names = ["plain.internal", "unit.internal", "shop.internal", "cache.shop.internal"]
        for machine, client in zip(self.site.machines, self.clients):
            self.assert_answers(names, machine)
            self.assert_answers(names, machine, f"{client.name}/0/client")

    def test_ufw_and_firewalld_are_named_and_keep_their_rules_and_leave_ours(self):
        site = self.start(2)
        ufw, firewalld = site.machines
        ufw.sh("ufw allow 7411/tcp; ufw --force enable")
        firewalld.sh("systemctl start firewalld; firewall-cmd --permanent --add-port=7411/tcp; firewall-cmd --reload")
        site.install()
        site.form(observers=1)

        refusal = ufw.pryvd("network", "enable", "--yes", code=1).stderr
        ufw.sh(self.advice(refusal, "n1", "ufw"))
        firewalld.sh(self.advice(refusal, "n2", "firewall-cmd"))

        # Both firewalls admit replies, which must not be mistaken for an open port.
        ufw.sh("ufw delete allow 7411/udp")
        firewalld.sh("firewall-cmd --remove-port=7411/udp")
        refusal = ufw.pryvd("network", "enable", "--yes", code=1).stderr
        self.assertIn("n1 receives nothing on UDP port 7411 from n2", refusal)
        self.assertIn("n2 receives nothing on UDP port 7411 from n1", refusal)
        self.assertFalse(ufw.json("network", "status")["enabled"])
        ufw.sh("ufw allow 7411/udp")
        firewalld.sh("firewall-cmd --reload")

        before = self.rules()
        ufw.pryvd("network", "enable", "--yes")
        self.assertEqual(before, self.rules())
        site.apply({"plain": redis("plain", "process", "n1"), "unit": redis("unit", "unit", "n2"), "shop": shop("[n1, n2]")})
        self.connect(*(Client(machine, "compose", "redis", "cache", suffix=f"-{machine.name}") for machine in site.machines))
        self.assert_reachable()
        other, = {"n1", "n2"} - {site.instances("shop")[0]["node"]}
        ufw.pryvd("component", "move", "shop/0", "--to", other, "--timeout", "100s")
        self.assert_reachable()

        since = now()
        ufw.sh("ufw reload")
        firewalld.sh("firewall-cmd --reload")
        self.assert_reachable()
        self.assert_not_restarted(since)
        for machine in site.machines:
            self.assertNotIn("restoring them", machine.log())

        ufw.sh("ufw delete allow 7411/udp; ufw deny out 7411/udp; conntrack -D -p udp")
        self.assertIn("drops UDP port 7411", ufw.pryvd("network", "status", code=1).stderr)
        ufw.sh("ufw delete deny out 7411/udp; ufw allow 7411/udp")
        self.served()

        # The daemon adds these rules on machines with docker, or with forwarded ports.
        ufw.sh("iptables -S DOCKER-USER || iptables -N DOCKER-USER")
        for match in ("--ctorigdst", "--ctreplsrc"):
            rule = f'-m conntrack --ctstate DNAT {match} "$(cat /var/lib/pryvd/network/range)" -j ACCEPT'
            ufw.sh(f"iptables -C DOCKER-USER {rule} || iptables -I DOCKER-USER {rule}")
        ufw.run("dpkg", "--purge", "pryvd")
        ufw.sh("! iptables -S DOCKER-USER")
        self.assertEqual("", ufw.sh("{ nft list tables; ip -o link; cat /etc/hosts; } | grep pryvd || true").stdout)
        self.assertEqual(before[0], self.rules()[0])


class Ipv6Nodes(WithClients):
    def test_nodes_with_ipv6_addresses_form_the_network(self):
        site = self.start(2)
        first, second = site.machines
        for machine in site.machines:
            machine.run("ip", "address", "delete", f"{machine.address}/24", "dev", "host0")
            machine.address = f"[{ipv6(machine)}]:{PEERS}"
            machine.write("/root/pryvd.yaml", f'listen: "[::]:{PEERS}"\nadvertise: "{machine.address}"\n')
        site.install()
        for machine in site.machines:
            machine.sh("cp /root/pryvd.yaml /etc/pryvd; systemctl restart pryvd")
        site.form(observers=1)
        site.apply({"plain": redis("plain", "process", "n2", bind="$PRYVD_BIND")})
        port = site.instances("plain")[0]["ports"]["redis"]
        self.assertEqual([port], [item["number"] for item in first.json("network", "status")["exposed_ports"]])
        self.assertTrue(site.is_open(ipv6(second), port))

        self.assertIn("  plain/0\n", first.pryvd("network", "enable", "--yes").stderr)
        site.apply({"shop": shop("n2")})
        self.connect(Client(first, "process", "redis", "plain.internal"), Client(first, "compose", "redis", "cache"))
        self.assertEqual("PONG\n", second.run("redis-cli", "-h", "plain.internal", "ping").stdout)
        self.assertEqual(0, site.capture(second, self.served))
        self.assertFalse(site.is_open(ipv6(second), port))

        first.pryvd("network", "disable", "--yes")
        wait("the server listens on its old address", lambda: first.run("redis-cli", "-h", ipv6(second), "-p", port, "ping").stdout == "PONG\n")


class WithDatabases(WithClients):
    """The clients run on n1, and the databases serve on n2 and n3 in turn."""

    MEASURES = True
    ROUNDS = 2
    MAX_ERRORS_AFTER_RECOVERY_MS = 2000

    def form(self):
        site = self.start(3)
        site.install()
        site.form()
        site[0].pryvd("network", "enable", "--yes")
        return site

    def primary(self, component):
        primary, = (item for item in self.site.instances(component) if item["role"] != "follower")
        return primary

    def assert_recovered(self, component, client, since):
        client.served(now())
        serves = datetime.datetime.fromisoformat(self.primary(component)["since"].replace("Z", "+00:00")).timestamp() * 1000
        errors = client.errors(since)
        self.assertTrue(errors, "the connection that waits for a reply was not reset")
        self.measured(f"{client.name}: from serving again to the last of {len(errors)} errors", f"{errors[-1][0] - serves:.0f} ms")
        self.assertLess(errors[-1][0] - serves, self.MAX_ERRORS_AFTER_RECOVERY_MS, errors[-1])
        self.assertEqual(1, client.starts(0))


class Moves(WithDatabases):
    POSTGRES = """component: postgres
driver: systemd
user: postgres
command:
  - sh
  - -c
  - |
    for newest in /usr/lib/postgresql/*/bin; do PATH="$newest:$PATH"; done
    cd "$PRYVD_DATA"
    [ -d db ] || { initdb -N -D db -A trust && echo 'host all all all trust' >> db/pg_hba.conf; }
    exec postgres -D db -k "$PRYVD_DATA" -h "$PRYVD_BIND" -p "$PRYVD_PORT_PG"
ports: { pg: { internal: 5432 } }
checks: [{ command: [sh, -c, 'pg_isready -h "$PRYVD_BIND" -p "$PRYVD_PORT_PG"'], every: 1s, startup: 1m }]
stop: { signal: SIGINT }
constraints: [{ tag: node, is: [n2, n3] }]
home: move
"""

    def test_no_new_connection_fails_while_a_unit_and_a_container_move(self):
        site = self.form()
        site.apply({"postgres": self.POSTGRES, "shop": shop("[n2, n3]")})
        clients = [Client(site[0], "compose", "postgres", "postgres.internal"), Client(site[0], "process", "redis", "shop.internal"),
                   Client(site[0], "compose", "redis", "cache")]
        self.connect(*clients)
        for _ in range(self.ROUNDS):
            since = now()
            moves = []
            for component in ("postgres", "shop"):
                other, = {"n2", "n3"} - {self.primary(component)["node"]}
                moves.append(site[0].start("pryvd", "component", "move", f"{component}/0", "--to", other, "--timeout", "100s"))
            for move in moves:
                said = move.communicate()[0]
                self.assertEqual(0, move.returncode, said)
            for component, client in zip(("postgres", "shop", "shop"), clients):
                self.assert_recovered(component, client, since)
            self.assertEqual({}, {client.name: errors for client in clients if (errors := client.errors(since, "new"))})


class Failovers(WithDatabases):
    def gather_primaries(self, components):
        """Brings the primaries together on a machine without clients, and returns that machine."""
        for component in components:
            self.site.healthy(component)
        nodes = {component: self.primary(component)["node"] for component in components}
        machine = self.site[2] if "n3" in nodes.values() else self.site[1]
        switchovers = [self.site[0].start("pryvd", "component", "switchover", f"{component}/0", "--to", machine.name, "--timeout", "100s")
                       for component, node in nodes.items() if node != machine.name]
        for switchover in switchovers:
            said = switchover.communicate()[0]
            self.assertEqual(0, switchover.returncode, said)
        for component in components:
            self.site.healthy(component)
        return machine

    def test_errors_end_with_the_failover_of_the_examples_and_their_replication_is_encrypted(self):
        site = self.form()
        first = site[0]
        for example in ("postgres", "redis"):
            shutil.copytree(lab.REPO / "examples" / example, first.root / "root" / example)
            first.sh(f"printf {PASSWORD} | pryvd var set --secret {example}.password=-")
        first.pryvd("component", "apply", "/root/postgres/postgres.yaml", "/root/redis/replicated.yaml", "--yes", "--timeout", "100s")
        databases = {"postgres": Client(first, "unit", "postgres", "postgres.internal"), "store": Client(first, "compose", "redis", "store.internal")}
        self.connect(*databases.values())
        self.assertIn("NOAUTH", first.run("redis-cli", "-h", "store.internal", "ping").stdout)

        def replicate():
            first.run("psql", f"postgres://postgres:{PASSWORD}@postgres.internal", "-c", f"create table t as select '{WORD}'::text")
            wait("the followers have the word", lambda: WORD in first.run(
                "psql", f"postgres://postgres:{PASSWORD}@followers.postgres.internal", "-c", "table t").stdout)
            self.served()

        self.assertEqual(0, site.capture(site[1], replicate))
        for _ in range(self.ROUNDS):
            for machine in site.machines:
                if not machine.is_on:
                    site.boot(machine)
                    site.settled()
            victim = self.gather_primaries(databases)
            self.served()
            since = now()
            site.unplug(victim)
            for component, client in databases.items():
                self.assert_recovered(component, client, since)
