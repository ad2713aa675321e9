"""Clusters of three nodes of pryvd or Nomad, with the same operations."""

import dataclasses
import itertools
import os
import shutil
import signal
import time

from nodes import Command, Node, child_of, get_json, run, until

_networks = itertools.cycle(range(1, 250))


@dataclasses.dataclass(frozen=True)
class Service:
    name: str
    kind: str  # See work.sh.
    port: int | None  # None lets the product choose.
    count: int = 1
    version: int = 1
    healthy_seconds: int | None = None  # None keeps the product's default.
    parallel: int = 1


class Cluster:
    def __init__(self, work, program):
        self._work = work
        self._network = next(_networks)
        bridge = f"b{self._network}"
        run("ip", "link", "add", bridge, "type", "bridge")
        run("ip", "address", "add", f"10.{self._network}.0.254/24", "dev", bridge)
        run("ip", "link", "set", bridge, "up")
        self.nodes = [Node(work, self._network, number, self.programs(program)) for number in (1, 2, 3)]
        # The node on which commands run.
        self.console = self.nodes[0]
        self.start_seconds = self.join_seconds = None

    def programs(self, program):
        """The files that each node gets, by their names."""
        return {self.PROGRAM: program}

    def form(self):
        started_at = time.monotonic()
        for node in self.nodes:
            self.start(node)
        until("the daemons answer", lambda: all(map(self.is_up, self.nodes)), interval=0.05)
        self.start_seconds = time.monotonic() - started_at

        started_at = time.monotonic()
        self.join()
        until("there are three voters", self.has_three_voters, interval=0.1)
        self.join_seconds = time.monotonic() - started_at
        self.wait_until_ready()

    def begin(self, *words):
        return Command(self.console, self.PROGRAM, *words)

    def do(self, *words):
        return self.begin(*words).wait()

    def cpu_seconds(self):
        return sum(node.cpu_seconds() for node in self.nodes)

    def start_count(self, service):
        return sum(len(node.starts(service)) for node in self.nodes)

    def serving_node(self, service, but=None):
        return next((node for node in self.nodes if node is not but and node.answers(service.port)), None)

    def place(self, service, node):
        others = [other for other in self.nodes if other is not node]
        for other in others:
            self.cordon(other)
        self.apply(service).wait()
        for other in others:
            self.uncordon(other)
        until("the service answers", lambda: node.answers(service.port))

    def restart(self, node):
        os.kill(child_of(node.daemon.pid), self.STOP_SIGNAL)
        node.daemon.wait(120)
        self.start(node)

    def destroy(self):
        for node in self.nodes:
            node.destroy()
        run("ip", "link", "delete", f"b{self._network}")
        shutil.rmtree(self._work / str(self._network))


class Pryvd(Cluster):
    PROGRAM = "pryvd"
    STOP_SIGNAL = signal.SIGTERM

    def programs(self, program):
        guard = program.with_name("pryvd-guard")
        return {self.PROGRAM: program} | ({guard.name: guard} if guard.exists() else {})

    def start(self, node):
        """Starts the guard and the daemon with the environment of the package's units."""
        env = {"DOTNET_EnableDiagnostics": "0"}
        if not node.daemon:
            (node.root / "var/lib/pryvd").mkdir(0o711)
            small = {"DOTNET_gcConcurrent": "0", "DOTNET_GCHeapHardLimit": "8000000", "DOTNET_GCgen0size": "80000"}
            guard = "pryvd-guard" if (node.root / "opt/bin/pryvd-guard").exists() else "pryvd"
            node.serve(guard, "guard", "--data-dir", "/var/lib/pryvd", "--socket", "/run/pryvd/guard.sock", env=env | small)
            until("the guard listens", (node.root / "run/pryvd/guard.sock").exists)
        node.daemon = node.serve("pryvd", "run", env=env)

    def is_up(self, node):
        return self._status(node) is not None

    def join(self):
        self.do("init", "--cluster", "bench")
        for node in self.nodes[1:]:
            node.write("/root/token", self.do("token", "create").output.splitlines()[0], 0o600)
            Command(node, "pryvd", "join", self.console.address, "--token-file", "/root/token").wait()

    def has_three_voters(self):
        return [member.get("role") for member in self._members()] == ["voter"] * 3

    def wait_until_ready(self):
        until("all nodes are ready", lambda: [member.get("state") for member in self._members()] == ["ready"] * 3, interval=0.1)
        # This fails while the private network is broken, which would distort the figures.
        until("the private network works", lambda: self.begin("network", "status").wait(check=False).code == 0, 30, 0.5)

    def leader(self):
        name = until("there is a leader", lambda: (self._status(self.console) or {}).get("leader"))
        return next(node for node in self.nodes if node.name == name)

    def apply(self, service):
        lines = [
            f"component: {service.name}",
            f"count: {service.count}",
            f'command: [/opt/work, {service.kind}, {service.name}, "{service.version}"]',
        ]
        lines += ["home: move"] if service.kind == "data" else ["home: anywhere", "exclusive: false"]
        if service.kind != "sleep":
            port = f"{{ node: {service.port}, public: true }}" if service.port else "auto"
            lines += [f"ports: {{ http: {port} }}", "checks: [{ http: /, every: 1s }]"]
        if service.healthy_seconds:
            lines += [f"update: {{ healthy_for: {service.healthy_seconds}s, parallel: {service.parallel} }}"]
        self.console.write("/root/service.yaml", "\n".join(lines) + "\n")
        return self.begin("component", "apply", "/root/service.yaml", "--yes")

    def remove(self, service):
        self.do("component", "delete", service.name, "--yes")

    def cordon(self, node):
        self.do("node", "cordon", node.name, "--yes")

    def uncordon(self, node):
        self.do("node", "restore", node.name, "--yes")

    def drain(self, node):
        return self.begin("node", "drain", node.name, "--yes")

    undrain = uncordon

    @staticmethod
    def everyday_commands(service):
        return {
            "status": ["status"],
            "list": ["component", "list"],
            "show": ["component", "show", service.name],
            "logs": ["logs", service.name],
            "version": ["version"],
        }

    @staticmethod
    def _status(node):
        return get_json(node.path_of_socket("/run/pryvd/pryvd.sock"), "/v1/Cluster/GetStatus")

    def _members(self):
        return (self._status(self.console) or {}).get("members", [])


class Nomad(Cluster):
    """Nomad with its default timers. It contacts no update service, cloud metadata service or Consul server."""

    PROGRAM = "nomad"
    STOP_SIGNAL = signal.SIGINT
    SERVER_SETTINGS = AGENT_SETTINGS = GROUP_SETTINGS = SLEEPER_SETTINGS = ""
    HEALTHY_SECONDS = None

    def start(self, node):
        node.write("/etc/nomad.hcl", f"""
            data_dir = "/var/lib/nomad"
            disable_update_check = true
            advertise {{
              http = "{node.address}"
              rpc = "{node.address}"
              serf = "{node.address}"
            }}
            server {{
              enabled = true
              bootstrap_expect = 3
              {self.SERVER_SETTINGS}
            }}
            client {{
              enabled = true
              network_interface = "eth0"
              options = {{ "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean" }}
            }}
            consul {{
              auto_advertise = false
              server_auto_join = false
              client_auto_join = false
            }}
            plugin "raw_exec" {{
              config {{ enabled = true }}
            }}
            {self.AGENT_SETTINGS}
            """)
        node.daemon = node.serve("nomad", "agent", "-config", "/etc/nomad.hcl")

    def is_up(self, node):
        return self._get("agent/members", node) is not None

    def join(self):
        self.do("server", "join", *[node.address for node in self.nodes[1:]])

    def has_three_voters(self):
        return self._get("status/leader?stale") and len(self._get("status/peers") or []) == 3

    def wait_until_ready(self):
        # A client that registers before the leader has created its keys retries only after 15 to 30 s. A restart saves that time.
        until("the leader has its keys", lambda: self._get("operator/keyring/keys"), interval=0.2)
        for node in self.nodes:
            if not self._id(node):
                self.restart(node)
                until(f"{node.name} is registered", lambda node=node: self._id(node), interval=0.2)
        until("all nodes are ready", lambda: [node["Status"] for node in self._get("nodes") or []] == ["ready"] * 3, interval=0.1)

    def leader(self):
        address = until("there is a leader", lambda: self._get("status/leader"))
        return next(node for node in self.nodes if address.startswith(node.address + ":"))

    def apply(self, service):
        network = f"""
            network {{
              port "http" {{ {f"static = {service.port}" if service.port else ""} }}
            }}
            service {{
              provider = "nomad"
              port = "http"
              check {{
                type = "http"
                path = "/"
                interval = "1s"
                timeout = "2s"
              }}
            }}"""
        disk = "size = 1000\nmigrate = true\nsticky = true" if service.kind == "data" else "size = 101"
        healthy_seconds = service.healthy_seconds or self.HEALTHY_SECONDS
        update = f'update {{\nmin_healthy_time = "{healthy_seconds}s"\nmax_parallel = {service.parallel}\n}}'
        self.console.write("/root/service.hcl", f"""
            job "{service.name}" {{
              group "main" {{
                count = {service.count}
                spread {{ attribute = "${{node.unique.id}}" }}
                {network if service.kind != "sleep" else ""}
                ephemeral_disk {{
                  {disk}
                }}
                {update if healthy_seconds else ""}
                {self.GROUP_SETTINGS}
                task "main" {{
                  driver = "raw_exec"
                  {self.SLEEPER_SETTINGS if service.kind == "sleep" else ""}
                  config {{
                    command = "/opt/work"
                    args = ["{service.kind}", "{service.name}", "{service.version}"]
                  }}
                  resources {{
                    cpu = 5
                    memory = 32
                  }}
                }}
              }}
            }}
            """)
        return self.begin("job", "run", "/root/service.hcl")

    def remove(self, service):
        def has_stopped():
            allocations = self._get(f"job/{service.name}/allocations")
            return allocations is not None and not any(a["ClientStatus"] in ("running", "pending") for a in allocations)

        self.do("job", "stop", "-yes", "-detach", service.name)
        until("the job has stopped", has_stopped, interval=0.2)
        self.do("job", "stop", "-yes", "-detach", "-purge", service.name)

    def cordon(self, node):
        self.do("node", "eligibility", "-disable", self._id(node))

    def uncordon(self, node):
        self.do("node", "eligibility", "-enable", self._id(node))

    def drain(self, node):
        return self.begin("node", "drain", "-enable", "-yes", self._id(node))

    def undrain(self, node):
        self.do("node", "drain", "-disable", "-yes", self._id(node))

    @staticmethod
    def everyday_commands(service):
        return {
            "status": ["node", "status"],
            "list": ["job", "status"],
            "show": ["job", "status", service.name],
            "logs": ["alloc", "logs", "-job", service.name],
            "version": ["version"],
        }

    def _get(self, path, node=None):
        return get_json(((node or self.console).address, 4646), f"/v1/{path}")

    def _id(self, node):
        return next((found["ID"] for found in self._get("nodes") or [] if found["Name"] == node.name), None)


class TunedNomad(Nomad):
    """Nomad with documented settings that match pryvd's default timers."""

    SERVER_SETTINGS = 'min_heartbeat_ttl = "2s"\nheartbeat_grace = "2s"\nfailover_heartbeat_ttl = "10s"'
    AGENT_SETTINGS = 'telemetry { collection_interval = "10s" }'
    GROUP_SETTINGS = 'restart { delay = "500ms" }'
    # Nomad starts a process for the logs of each instance.
    SLEEPER_SETTINGS = "logs { disabled = true }"
    HEALTHY_SECONDS = 5


SIDES = {"pryvd": Pryvd, "nomad": Nomad, "tuned": TunedNomad}
