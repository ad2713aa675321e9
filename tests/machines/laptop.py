"""The operator's computer: it reaches the machines of a lab with the real ssh, and also runs a certificate authority."""

import json
import os
import pathlib
import shutil
import signal
import subprocess
import tempfile
import time
from typing import Any

import engine
import lab
from alerts import find_alerts

ADDRESS = "10.77.0.100"
SITES = ["notes.example.com", "blog.example.com", "refused.example.com"]
PASSWORD = "it's a $ecret"


class Laptop:
    def __init__(self, site):
        self._site = site
        self._switch = f"{site.prefix}-sw"
        self._processes = []
        # The path must be short, because it contains sockets.
        self.home = pathlib.Path(tempfile.mkdtemp(prefix="laptop-", dir="/tmp"))
        subprocess.run(["ip", "-n", self._switch, "address", "add", f"{ADDRESS}/24", "dev", "br0"], check=True)
        subprocess.run(["ip", "-n", self._switch, "link", "set", "lo", "up"], check=True)
        subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", self.home / "key"], check=True)
        (self.home / "ssh_config").write_text(f"IdentityFile {self.home}/key\nStrictHostKeyChecking no\nUserKnownHostsFile /dev/null\nLogLevel ERROR\nBatchMode yes\n")
        (self.home / "bin").mkdir()
        (self.home / "bin/ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {self.home}/ssh_config "$@"\n')
        (self.home / "bin/ssh").chmod(0o755)
        (self.home / "out").mkdir()
        self.install("new")
        self.folder = self.home
        self.environment = {"HOME": str(self.home), "TMPDIR": str(self.home), "PATH": f"{self.home}/bin:{os.environ['PATH']}", "DOTNET_ROOT": str(lab.DOTNET)}
        (self.home / "password").write_text(PASSWORD + "\n")
        shutil.copy(lab.HERE / "notes/compose.yaml", self.home)
        hosts = lab.HOSTS + "".join(f"10.77.0.1 {name}\n" for name in SITES)
        (self.home / "hosts").write_text(hosts)
        (self.home / "resolv.conf").write_text("nameserver 127.0.0.1\n")
        for machine in site.machines:
            self._prepare(machine, hosts)

    def install(self, build: str) -> None:
        """Installs the command line of a build, and puts its package where 'make deb' would."""
        for file in [self.home / "bin/pryvd", *self.home.glob("out/*")]:
            file.unlink(missing_ok=True)
        (self.home / "bin/pryvd").symlink_to(lab.OUT / build / "publish/pryvd")
        (self.home / "out" / lab.package(build).name).symlink_to(lab.package(build))

    def _prepare(self, machine, hosts):
        """Does what a provider does for a rented machine, and what containers need in a test machine."""
        key = (self.home / "key.pub").read_text()
        machine.write("/etc/hosts", hosts)
        machine.write("/root/.ssh/authorized_keys", key)
        machine.sh('useradd -m -G sudo admin; echo "admin:$PASSWORD" | chpasswd', env={"PASSWORD": PASSWORD})
        machine.write("/home/admin/.ssh/authorized_keys", key)
        machine.write("/etc/containers/containers.conf", engine.SETTINGS)
        machine.write("/etc/containers/storage.conf", engine.STORAGE)
        engine.allow(machine)

    def start(self, *command, **streams):
        """Starts a command in its own process group, with the laptop's network and host names."""
        names = "mount --bind ~/hosts /etc/hosts && mount --bind ~/resolv.conf /etc/resolv.conf"
        inside = ["nsenter", f"--net=/run/netns/{self._switch}", "unshare", "--mount", "sh", "-c", f'{names} && exec "$@"', "sh"]
        streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT} | streams
        process = subprocess.Popen(inside + [str(word) for word in command], cwd=self.folder, env=self.environment, text=True, start_new_session=True, **streams)
        self._processes.append(process)
        return process

    def run(self, *command, code=0):
        """Returns the standard output, followed by the error output if a failure is expected."""
        start = time.monotonic()
        process = self.start(*command, stderr=subprocess.PIPE)
        try:
            output, errors = process.communicate(timeout=600)
        except subprocess.TimeoutExpired:
            os.killpg(process.pid, signal.SIGKILL)
            output, errors = process.communicate(timeout=10)
        said = f"$ {' '.join(map(str, command))}  # exit code {process.returncode}, {time.monotonic() - start:.0f} s\n{output}{errors}"
        if os.environ.get("TRANSCRIPT") and process.returncode == code:
            print(said, flush=True)
        if process.returncode != code:
            raise lab.Failed(said)
        return output + errors if code else output

    def pryvd(self, *command, **more):
        return self.run("pryvd", *command, **more)

    def json(self, *command):
        return json.loads(self.pryvd(*command, "-o", "json"))

    def alerts(self, code: str = "") -> list[Any]:
        def attempt(*words: str) -> subprocess.CompletedProcess[str]:
            process = self.start("pryvd", *words, stderr=subprocess.PIPE)
            output, errors = process.communicate(timeout=600)
            return subprocess.CompletedProcess(words, process.returncode, output, errors)

        return find_alerts(attempt, code)

    def interrupt(self, command, line, condition=lambda: True):
        """Kills a command of pryvd and its ssh clients when it has printed the line and the condition holds."""
        process = self.start("pryvd", *command)
        said = ""
        while line not in said:
            printed = process.stdout.readline()
            assert printed, f"the command ended before it printed '{line}':\n{said}"
            said += printed
        lab.until(f"the step '{line}' has begun", condition, 120)
        os.killpg(process.pid, signal.SIGKILL)
        process.communicate()
        self._close_logins()

    def start_authority(self, resolver: str = ""):
        """Starts a test authority that refuses one name, and returns the options of 'https enable' that select it.
        Without a resolver, it finds every name at the first machine."""
        self.run("openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-keyout", "ca.key", "-out", "ca.pem", "-subj", "/CN=ca", "-addext", f"subjectAltName=IP:{ADDRESS}")
        settings = {"listenAddress": f"{ADDRESS}:14000", "managementListenAddress": "127.0.0.1:15000", "certificate": "ca.pem", "privateKey": "ca.key",
                    "httpPort": 80, "tlsPort": 443, "domainBlocklist": ["refused.example.com"]}
        (self.home / "pebble.json").write_text(json.dumps({"pebble": settings}))
        with open(self.home / "authority.log", "w") as log:
            self.start("pebble-challtestsrv", "-defaultIPv4", "10.77.0.1", "-defaultIPv6", "", "-dns01", "127.0.0.1:8053", "-http01", "", "-https01", "",
                       "-tlsalpn01", "", "-management", "127.0.0.1:8055", stdout=subprocess.DEVNULL)
            self.start("env", "PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0", "pebble", "-config", "pebble.json", "-dnsserver", f"{resolver}:53" if resolver else "127.0.0.1:8053", stdout=log)
        lab.until("the authority answers", lambda: self.run("curl", "-fsk", "-o", "root.pem", "https://127.0.0.1:15000/roots/0") == "")
        return ["--server", f"https://{ADDRESS}:14000/dir", "--server-ca", "ca.pem"]

    def fetch(self, host, *options):
        """Requests a page and verifies the certificate."""
        return self.run("curl", "-fsS", "-m", "15", "--cacert", "root.pem", *options, f"https://{host}/")

    def close(self):
        for process in self._processes:
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
                process.communicate()
        self._close_logins()
        shutil.rmtree(self.home)

    def _close_logins(self):
        """Ends the shared ssh connections that killed commands have left."""
        for socket in self.home.glob("pryvd-*/c"):
            subprocess.run(["ssh", "-F", "/dev/null", "-S", socket, "-O", "exit", "machine"], capture_output=True)
