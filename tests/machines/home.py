"""Machines at home: their router translates their addresses, and forwards no port. A VPN can join all machines."""

import os
import signal
import subprocess

import lab
import namespace
from laptop import ADDRESS
from story.provider import Provider

ROUTER = "192.168.1.254"
VPN_MTU = 1280
VPN_PORT = 41641

# The lab's switch is the router, so the laptop is at home as well.
SET_UP_ROUTER = f"""sysctl -qw net.ipv4.ip_forward=1
sysctl -eqw net.bridge.bridge-nf-call-iptables=0
ip link add lan type bridge
ip address add {ROUTER}/24 dev lan
ip link set lan up
nft -f - <<'RULES'
table ip home {{
  chain outward {{ type nat hook postrouting priority 100; iifname lan oifname br0 masquerade fully-random; }}
  chain inward {{ type filter hook forward priority 0; iifname br0 ct state new drop; }}
}}
RULES"""

# wireguard-go names its socket in /run after the interface, which is the same on all machines.
RUN_VPN = f"""[ "$(readlink /proc/self/ns/mnt)" != "$(readlink /proc/$PPID/ns/mnt)" ]
mount -t tmpfs none /run
wireguard-go --foreground vpn >/dev/null 2>&1 &
timeout 30 sh -c 'until [ -S /run/wireguard/vpn.sock ]; do sleep 0.1; done'
wg setconf vpn /dev/stdin
ip address add "$1/24" dev vpn
ip link set vpn mtu {VPN_MTU} up
echo ready
wait"""


def vpn_address(number: int) -> str:
    return f"100.64.0.{number}"


def wg(verb: str, text: str = "") -> str:
    return subprocess.run(["wg", verb], input=text, stdout=subprocess.PIPE, text=True, check=True).stdout.strip()


class ProviderAndHome(Provider):
    def __init__(self, site: lab.Lab, ssh_key: str, at_home: tuple[int, ...], in_vpn: tuple[int, ...]) -> None:
        super().__init__(site, ssh_key)
        self._at_home = at_home
        self._keys = {number: wg("genkey") for number in in_vpn}
        self._vpns: dict[int, subprocess.Popen[str]] = {}
        self._run("sw", SET_UP_ROUTER)

    def close(self) -> None:
        for number in list(self._vpns):
            self._stop_vpn(number)

    def pull_the_plug(self, machine: lab.Machine) -> None:
        super().pull_the_plug(machine)
        self._stop_vpn(machine.number)

    def power_on(self, machine: lab.Machine) -> None:
        number, gateway = machine.number, ADDRESS
        self._network("host", number)
        if number in self._at_home:
            machine.address, gateway = f"192.168.1.{number}", ROUTER
            self._run("sw", f"ip link set v{number} master lan")
            self._run(number, f"ip address flush dev host0; ip address add {machine.address}/24 dev host0")
        self._run(number, f"ip route add default via {gateway}")
        if number in self._keys:
            self._start_vpn(number)
        machine.boot()

    def _start_vpn(self, number: int) -> None:
        settings = f"[Interface]\nPrivateKey = {self._keys[number]}\nListenPort = {VPN_PORT}\n"
        for other in self._keys.keys() - {number}:
            settings += f"[Peer]\nPublicKey = {wg('pubkey', self._keys[other])}\nAllowedIPs = {vpn_address(other)}/32\n"
            if other not in self._at_home:
                settings += f"Endpoint = 10.77.0.{other}:{VPN_PORT}\nPersistentKeepalive = 10\n"
        command = [*self._enter(number), "unshare", "--mount", "sh", "-ec", RUN_VPN, "sh", vpn_address(number)]
        process = self._vpns[number] = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, start_new_session=True)
        assert process.stdin and process.stdout
        with process.stdin:
            process.stdin.write(settings)
        with process.stdout:
            assert process.stdout.readline() == "ready\n", f"the VPN of machine {number} did not start"

    def _stop_vpn(self, number: int) -> None:
        if process := self._vpns.pop(number, None):
            os.killpg(process.pid, signal.SIGKILL)
            process.wait()

    def _enter(self, host: int | str) -> list[str]:
        namespace.require_own()
        return ["nsenter", f"--net=/run/netns/{self._site.prefix}-{host}"]

    def _run(self, host: int | str, script: str) -> None:
        subprocess.run([*self._enter(host), "sh", "-ec", script], check=True)
