"""A machine of a lab that runs its own kernel, in QEMU. It needs no hardware support."""

import pathlib
import shlex
import socket
import subprocess
from typing import IO

import lab

# These options only make the emulation faster, except for clearcpuid: QEMU 7.2 emulates cmpxchg16b incorrectly.
KERNEL_OPTIONS = "root=/dev/vda rw console=ttyS0 net.ifnames=0 quiet mitigations=off norandmaps init_on_alloc=0 cryptomgr.notests clearcpuid=cx16"


class VirtualMachine(lab.Machine):
    """Takes over the files and the address of a machine that is off. It also has the empty disk /dev/vdb."""

    def __init__(self, site: lab.Lab, source: lab.Machine) -> None:
        self.number, self.name, self.address, self.root = source.number, source.name, source.address, source.root
        self._folder = source.root.parent
        self._switch = ["nsenter", f"--net=/run/netns/{site.prefix}-sw"]
        self._qemu: subprocess.Popen | None = None
        self._beside("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
        source.write("/root/.ssh/authorized_keys", (self._folder / "key.pub").read_text())
        source.write("/etc/systemd/network/eth0.network", f"[Match]\nName=eth0\n[Network]\nAddress={self.address}/24\nLinkLocalAddressing=no\n")
        source.write("/etc/fstab", "/dev/vda / ext4 defaults 0 0\n")
        self._beside("sh", "-ec", f"""systemctl --root root enable -q systemd-networkd
            mkfs.ext4 -q -d root system.img 8G; truncate -s 4G empty.img
            ip link delete v{self.number}; ip tuntap add tap0 mode tap; ip link set tap0 master br0 up
            ip address add 10.77.0.100/24 dev br0""")

    @property
    def is_on(self) -> bool:
        return self._qemu is not None and self._qemu.poll() is None

    def boot(self) -> None:
        options = """-accel tcg -cpu Nehalem -m 1536 -nodefaults -display none -kernel root/vmlinuz -initrd root/initrd.img
            -drive file=system.img,format=raw,if=virtio,cache=unsafe -drive file=empty.img,format=raw,if=virtio,cache=unsafe
            -device virtio-rng-pci -netdev tap,id=net,ifname=tap0,script=no,downscript=no -device virtio-net-pci,netdev=net,romfile=
            -monitor unix:monitor,server,nowait""".split()
        console = f"file:{lab.OUT}/kernel-console.log"
        self._qemu = subprocess.Popen([*self._switch, "qemu-system-x86_64", *options, "-serial", console, "-append", KERNEL_OPTIONS], cwd=self._folder)
        lab.until("the virtual machine runs pryvd", self.is_active, 600, pace=3)

    def wait_off(self) -> None:
        self._qemu.wait(timeout=240)

    def destroy(self) -> None:
        if self.is_on:
            self._qemu.kill()
            self._qemu.wait()
        self._ssh("-O", "exit", self.address, timeout=30)

    def start_beside(self, *command: str, stdout: IO[str]) -> subprocess.Popen:
        """Starts a program in the network of the switch, which is no node."""
        return subprocess.Popen([*self._switch, *command], stdout=stdout)

    def monitor(self, command: str) -> None:
        """'stop' pauses the machine and its clock, and 'cont' resumes them."""
        with socket.socket(socket.AF_UNIX) as connection:
            connection.settimeout(30)
            connection.connect(f"/proc/{self._qemu.pid}/cwd/monitor")
            connection.sendall(f"{command}\ninfo status\n".encode())
            with connection.makefile("rb") as answers:
                assert any(b"VM status" in line for line in answers)

    def run(self, *command: object, check: bool = True, code: int = 0, timeout: float = 300, stdin: bytes = b"") -> subprocess.CompletedProcess:
        line = shlex.join(map(str, command))
        done = self._ssh(f"root@{self.address}", line, timeout=timeout, stdin=stdin)
        done.stdout, done.stderr = done.stdout.decode(errors="replace"), done.stderr.decode(errors="replace")
        if check and done.returncode != code:
            raise lab.Failed(f"{self.name}: {line}: exit code {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def write(self, path: str, text: str, mode: int = 0o644) -> None:
        self.run("install", "-D", "-m", f"{mode:o}", "/dev/stdin", path, stdin=text.encode())

    def read(self, path: str) -> str:
        return self.run("cat", path).stdout

    def give(self, file: pathlib.Path, folder: str = "/root") -> str:
        self.run("install", "/dev/stdin", f"{folder}/{file.name}", stdin=file.read_bytes())
        return f"{folder}/{file.name}"

    def _ssh(self, *arguments: str, timeout: float, stdin: bytes = b"") -> subprocess.CompletedProcess:
        settings = """BatchMode=yes StrictHostKeyChecking=no UserKnownHostsFile=/dev/null LogLevel=error KexAlgorithms=curve25519-sha256
            ControlMaster=auto ControlPath=login ControlPersist=300 ConnectTimeout=60""".split()
        command = [*self._switch, "ssh", "-F", "none", "-i", "key", *(f"-o{setting}" for setting in settings), *arguments]
        return subprocess.run(command, cwd=self._folder, input=stdin, capture_output=True, timeout=timeout)

    def _beside(self, *command: str) -> None:
        subprocess.run([*self._switch, *command], cwd=self._folder, check=True)
