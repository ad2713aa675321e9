"""Maintenance windows on booted machines that lose power, get a kernel that does not boot, or update the proxy under load.

apt, podman, nginx and the reboots are real, and no setting is changed. Each class uses one cluster for all its cases.
"""

import concurrent.futures
import contextlib
import datetime
import http.client
import subprocess
import threading
from collections.abc import Callable

import lab
from on_machines import OnMachines
from story.customer import enter_network
from update_sources import HOST, Registry, busybox_layer, offer_rebuilt, offer_updates
from window_cluster import FINISHED, Jobs, WindowCluster

# The gate holds a drain or a move of this project.
PROJECT = """component: {name}
home: standby
command: [sh, -c, "trap 'gate stop; exit' TERM; sleep infinity & wait"]
stop: {{ grace: 30s }}
"""

# The gate holds the verification of a rebooted machine.
AGENT = """component: agent
count: each_node
command: [sh, -c, "gate start; exec sleep infinity"]
checks: [{ command: [test, "!", -e, /root/gates/start] }]
"""

BLOG = f"""name: blog
x-pryvd: {{ home: standby, standby: 10s, preferred_node: n1 }}
services:
  app:
    x-pryvd: {{ auto_update: true }}
    image: {HOST}/app:blog
    volumes: ["data:/data"]
    healthcheck: {{ test: [CMD, test, -e, /ready], interval: 2s, start_period: 5m }}
    restart: unless-stopped
volumes:
  data:
"""

# Each release records itself in the data. It gets ready only when a file exists.
BLOG_START = "trap exit TERM; echo {release} >>/data/starts; sync; until test -e {file}; do sleep 1; done; touch /ready; sleep 9999 & wait"

ENGINE_PACKAGES = ("podman", "catatonit", "runc", "iptables", "nftables", "conntrack", "wireguard-tools", "wireguard-go")


def in_step(kind: str, step: str) -> Callable[[Jobs], bool]:
    return lambda jobs: jobs.get(kind, {}).get("step") == step


def says(text: str) -> Callable[[Jobs], bool]:
    return lambda jobs: any(text in (job["message"] or "") for job in jobs.values())


class WindowTest(OnMachines):
    def tearDown(self) -> None:
        self.cluster.save_evidence(type(self).__name__)

    def start(self, count: int, *packages: str) -> None:
        self.cleanup = self.enterContext(contextlib.ExitStack())
        self.cluster = WindowCluster(self.cleanup, count, *packages)
        self.was_interrupted = False

    def reach(self, is_reached: Callable[[Jobs], object]) -> str | None:
        """Opens the next window if a power cut has ended the run. Returns the report of a run that has ended without one."""
        while (report := self.cluster.follow(is_reached)) and self.was_interrupted:
            self.was_interrupted = False
            self.cluster.open_window()
        return report

    def interrupt(self, what: str, is_reached: Callable[[Jobs], object], gate: str = "", is_local: bool = False) -> None:
        """Cuts the power of all machines, or only of the one at the gate."""
        self.assertIsNone(self.reach(lambda jobs: is_reached(jobs) and (not gate or self.cluster.at_gate(gate))), f"no run has reached {what}")
        self.cut_power(what, *(self.cluster.at_gate(gate) if is_local else []))
        if gate:
            self.cluster.open_gate(gate)
        self.cluster.power_on()

    def cut_power(self, what: str, *machines: lab.Machine) -> None:
        print(f"{datetime.datetime.now():%T} power cut during {what}", flush=True)
        self.cluster.cut_power(*machines)
        self.was_interrupted = True

    def finish(self) -> str:
        """Returns the report of the first run that no power cut has interrupted."""
        return self.reach(lambda jobs: False) or ""

    def check_sound(self) -> None:
        lab.until("all nodes are ready", lambda: {member["state"] for member in self.cluster.pryvd("status")["members"]} == {"ready"}, patience=60, pace=1)
        for machine in self.cluster.machines:
            self.assertEqual(("", []), (machine.run("dpkg", "--audit").stdout, machine.fatal_lines("pryvd*")))
        lab.until("all instances are healthy", lambda: {
            instance["state"] for component in self.cluster.pryvd("component", "list")["components"] for instance in component["instances"]
        } == {"healthy"}, patience=120, pace=1)


class PowerCutsWhilePatching(WindowTest):
    def test_the_next_window_finishes_or_names_the_repair(self) -> None:
        self.start(3)
        cluster = self.cluster
        cluster.apply("/root/notes.yaml", f"{PROJECT.format(name='notes')}---\n{AGENT}")
        for machine in cluster.machines:
            offer_updates(machine, "-security", "library", "linux-image-test")
            machine.write("/etc/apt/apt.conf.d/gate", 'APT::Update::Post-Invoke { "/usr/local/bin/gate inspect"; };\n')

        cluster.pryvd("node", "maintenance", "n3")
        cluster.open_window()
        self.interrupt("the check", says("waiting until n3 is ready"))
        for gate in ("inspect", "preinst", "postinst", "stop"):
            cluster.close_gate(gate)
        cluster.pryvd("node", "restore", "n3")
        self.interrupt("the inspection", in_step("maintenance", "inspect"), "inspect")
        self.interrupt("the unpacking", in_step("roll", "run"), "preinst")
        for machine in cluster.machines:
            machine.write("/root/fails-to-configure", "")
        self.interrupt("the configuration", in_step("roll", "run"), "postinst", is_local=True)

        self.assertRegex(self.finish(), "library.* has not finished, and the repair has failed. Run 'dpkg --configure -a")
        self.assertEqual(["1", "1", "2"], sorted(cluster.versions("library")))
        for machine in cluster.machines:
            machine.run("rm", "/root/fails-to-configure")

        cluster.before_reboot = self.interrupt_reboot
        cluster.open_window()
        # The order of these steps depends on the node of the project.
        gates = {"empty": "stop", "verify": "start"}
        while gates:
            self.assertIsNone(self.reach(lambda jobs: any(in_step("roll", step)(jobs) and cluster.at_gate(gate) for step, gate in gates.items())))
            step = next(job["step"] for job in cluster.pryvd("job", "list")["jobs"] if job["kind"] == "roll")
            self.interrupt(f"the roll's step {step}", in_step("roll", step), gates.pop(step))

        self.assertTrue(self.finish().startswith(FINISHED))
        self.assertEqual((["2"] * 3, ["2"] * 3), (cluster.versions("library"), cluster.versions("linux-image-test")))
        self.check_sound()
        codes = {"security_updates", "reboot_required", "patching_incomplete"}
        lab.until("nothing waits", lambda: not codes & {alert["code"] for alert in cluster.pryvd("alert", "list")["alerts"]}, patience=90, pace=2)

    def interrupt_reboot(self, machine: lab.Machine) -> None:
        if len(self.cluster.reboots) == 1:
            self.cut_power("the reboot")
        elif len(self.cluster.reboots) == 2:
            self.cluster.close_gate("start", machine)


class PowerCutsWhileUpdatingImages(WindowTest):
    def test_the_next_window_finishes(self) -> None:
        self.start(3, *ENGINE_PACKAGES)
        cluster = self.cluster
        self.registry = self.cleanup.enter_context(contextlib.closing(Registry(busybox_layer())))
        cluster.after_boot = lambda machine: self.registry.serve(cluster.site, machine)
        for machine in cluster.machines:
            machine.write("/etc/containers/registries.conf.d/local.conf", f'[[registry]]\nlocation = "{HOST}"\ninsecure = true\n')
            machine.run("systemctl", "enable", "--now", "podman.socket")
            cluster.after_boot(machine)
        self.publish("first", "/release")
        cluster.pryvd("node", "cordon", "n3")
        cluster.apply("/root/blog/compose.yaml", BLOG)
        cluster.apply("/root/others.yaml", "---\n".join(PROJECT.format(name=f"notes{number}") for number in range(5)))
        cluster.pryvd("node", "restore", "n3")
        self.publish("second", "/data/open")

        self.registry.sends_layers.clear()
        downloads = self.registry.downloads
        cluster.open_window()
        self.interrupt("the pull", lambda jobs: self.registry.downloads > downloads)
        one_off = self.start_one_off()
        self.registry.sends_layers.set()
        self.assertIsNone(self.reach(says("one-off containers and backups of blog")))
        self.assertIsNone(one_off.poll())
        self.interrupt("the restore point", in_step("maintenance", "restore-point"))
        one_off.communicate(timeout=30)
        self.interrupt("the update", lambda jobs: in_step("maintenance", "update")(jobs) and self.find("echo second"))
        lab.until("the new release may get ready", lambda: cluster.machines[0].pryvd("exec", "-T", "blog/app", "--", "touch", "/data/open"), patience=180, pace=1)
        self.interrupt("the watch", says("watching the newer images"))
        self.check_sound()
        cluster.close_window()
        self.assertIn("The images of blog/app were updated.", cluster.follow(lambda jobs: False) or "")

        cluster.close_gate("stop")
        cluster.open_window()
        self.was_interrupted = False
        self.interrupt("the rebalance", in_step("maintenance", "rebalance"), "stop")
        self.assertTrue(self.finish().startswith(FINISHED))
        self.check_sound()
        self.assertTrue(any(component["instances"][0]["node"] == "n3" for component in cluster.pryvd("component", "list")["components"]))
        starts = cluster.machines[0].pryvd("exec", "-T", "blog/app", "--", "cat", "/data/starts").stdout.split()
        self.assertEqual((["first", "second"], starts), (sorted(set(starts)), sorted(starts)))
        self.check_engine_update()

    def check_engine_update(self) -> None:
        """Only the running container shows that this package belongs to the engine."""
        home, = self.find("echo second")
        offer_rebuilt(home, "conmon")

        self.assertIn(f"Security updates were installed on {home.name}", self.cluster.run_window())

        self.assertRegex(home.pryvd("event", "list", "--limit", "200").stdout, f"node/{home.name} .*-> draining")
        # podman keeps an idle monitor for five minutes after each exec, so only that of the container counts.
        home, = self.find("echo second")
        self.assertEqual("/usr/bin/conmon\n", home.sh("readlink /proc/$(($(ps -o ppid= -p $(pgrep -of 'echo s[e]cond'))))/exe").stdout)

    def publish(self, release: str, file: str) -> None:
        self.registry.publish("blog", {"release": release}, ["sh", "-c", BLOG_START.format(release=release, file=file)])

    def find(self, command: str) -> list[lab.Machine]:
        return [machine for machine in self.cluster.machines if machine.run("pgrep", "-f", command, check=False).returncode == 0]

    def start_one_off(self) -> subprocess.Popen[str]:
        self.check_sound()
        one_off = self.cluster.machines[0].start("sh", "-c", "cd /root/blog; exec pryvd compose run -T app sh -c 'exec sleep 777$((3 + 4))'")
        lab.until("the one-off container runs", lambda: self.find("sleep 7777"), patience=90, pace=1)
        return one_off


class ProxyUpdate(WindowTest):
    def test_a_single_proxy_is_updated_without_a_failed_request(self) -> None:
        self.start(1, "openssl")
        cluster, machine = self.cluster, self.cluster.machines[0]
        machine.sh("openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout - -subj /CN=shop.example >/root/site.pem")
        cluster.pryvd("var", "set", "--secret", "https.pem=@/root/site.pem")
        # The proxy waits for the port of this component, which then needs no certificate authority.
        certificates = 'component: certificates\ncount: 0\ncommand: ["true"]\nports: { challenge: auto }\n'
        cluster.apply("/root/https.yaml", machine.pryvd("https", "export").stdout.split("\n---\n")[0] + f"\n---\n{certificates}")
        has_ended = threading.Event()
        with concurrent.futures.ThreadPoolExecutor(1, initializer=enter_network, initargs=(f"{cluster.site.prefix}-1",)) as inside:
            visits = inside.submit(self.visit, has_ended)
            try:
                # The second update finds an nginx that has taken over from another one.
                for _ in range(2):
                    offer_rebuilt(machine, "nginx")
                    self.assertEqual(f"{FINISHED} Security updates were installed on n1.", cluster.run_window())
                    self.assertEqual([], outdated(machine, "nginx"))

                offer_rebuilt(machine, "nginx", "cp /bin/false usr/sbin/nginx")
                self.assertIn("The new nginx did not start, and the old one keeps serving", cluster.run_window())
            finally:
                has_ended.set()
            self.measured("requests during the updates", f"{visits.result()}, of which none failed")

        offer_rebuilt(machine, "nginx")
        self.assertTrue(cluster.run_window().startswith(FINISHED))
        master = machine.sh("cat /var/lib/pryvd/*/proxy/*/nginx.pid").stdout.strip()
        machine.run("kill", "-KILL", master)
        lab.until("the proxy has restarted", lambda: machine.sh("pgrep -f '^nginx: master'").stdout.strip() != master, patience=60)
        self.check_sound()

    @staticmethod
    def visit(has_ended: threading.Event) -> int:
        count = 0
        while not has_ended.wait(0.005):
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", timeout=30)) as connection:
                connection.request("GET", "/running")
                assert connection.getresponse().status == 204
            count += 1
        return count


class KernelThatDoesNotBoot(WindowTest):
    def test_no_further_machine_gets_it(self) -> None:
        self.start(3)
        for machine in self.cluster.machines:
            offer_updates(machine, "-security", "linux-image-test", kernel="99.0.0")

        for _ in range(2):
            self.assertIn("although 99.0.0 is installed. Boot or remove that kernel", self.cluster.run_window())
            self.assertEqual((["1", "1", "2"], 1), (sorted(self.cluster.versions("linux-image-test")), len(self.cluster.reboots)))


def outdated(machine: lab.Machine, program: str) -> list[str]:
    return machine.sh(f"for pid in $(pgrep -x {program}); do readlink /proc/$pid/exe; done | grep deleted || true").stdout.splitlines()
