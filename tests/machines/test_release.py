"""A release that is signed with a temporary key: its repositories and its client, used with the commands of the manual."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile

import lab
from components import Component, running
from laptop import ADDRESS, Laptop
from on_machines import OnMachines

SCRIPTS = lab.REPO / "packaging/release"
PORT = 8080
URL = f"http://{ADDRESS}:{PORT}"


def version_of(build: str) -> str:
    return lab.package(build).name.split("_")[1].removesuffix("-1")


def commands(heading: str) -> str:
    """The first block of commands below a heading of the page about the installation."""
    page = (lab.REPO / "docs/reference/installation.md").read_text()
    return re.search(rf"^## {heading}\n.*?^```sh\n(.*?)^```", page, re.M | re.S)[1]


class Releasing(OnMachines):
    def setUp(self) -> None:
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.site = self.folder / "site"
        (self.folder / "keys").mkdir(mode=0o700)
        self.environment = os.environ | {"GNUPGHOME": str(self.folder / "keys"), "RELEASE_URL": URL}
        self.addCleanup(self.on_host, "gpgconf", "--kill", "all")
        self.on_host("gpg", "--batch", "--passphrase", "", "--quick-generate-key", "Test <test@example.com>", "rsa3072", "sign")
        self.environment["RELEASE_KEY"] = re.search(r"^fpr:+(\w+)", self.on_host("gpg", "--with-colons", "--list-keys"), re.M)[1]

    def on_host(self, *command: object, code: int = 0) -> str:
        done = subprocess.run(list(map(str, command)), cwd=lab.REPO, env=self.environment, capture_output=True, text=True, timeout=300)
        self.assertEqual(code, done.returncode, done.stdout + done.stderr)
        return done.stdout + done.stderr

    def release(self, build: str, *files: pathlib.Path) -> pathlib.Path:
        """Adds these files of a build to the site, and returns their folder there."""
        output = self.folder / build / "linux-x64"
        output.mkdir(parents=True)
        for file in files:
            (output / file.name).symlink_to(file)
        self.on_host(SCRIPTS / "assemble.sh", output.parent, self.site / version_of(build))
        self.on_host(SCRIPTS / "repositories.sh", self.site)
        return self.site / version_of(build)

    def test_make_asks_for_the_key_and_the_address(self) -> None:
        output = self.on_host("make", "release", "RELEASE_KEY=", "RELEASE_URL=", f"OUT={self.folder}", code=2)
        self.assertRegex(output, r"(?s)Set RELEASE_KEY.*Set RELEASE_URL")
        self.assertNotIn("Compiling", output)

    def test_a_changed_release_is_not_signed_again(self) -> None:
        folder = self.release("new", lab.package("new"))
        with open(folder / lab.package("new").name, "ab") as package:
            package.write(b"\n")
        self.assertIn("has no checksum", self.on_host(SCRIPTS / "repositories.sh", self.site, code=1))
        subprocess.run("sha256sum pryvd* >SHA256SUMS", shell=True, cwd=folder, check=True)
        self.assertIn("has no checksum", self.on_host(SCRIPTS / "repositories.sh", self.site, code=1))

    def test_a_machine_is_installed_from_the_repository_and_by_the_client(self) -> None:
        self.release("released", lab.package("released"))
        machines = self.machines(1, tree="bare")
        machine, laptop = machines[0], Laptop(machines)
        self.addCleanup(laptop.close)
        laptop.start("python3", "-m", "http.server", "--bind", ADDRESS, "--directory", self.site, PORT, stdout=subprocess.DEVNULL)
        lab.until("the site is served", lambda: laptop.run("curl", "-fs", f"{URL}/pryvd.asc"))

        machine.write("/etc/apt/apt.conf.d/90test", 'APT::Get::Assume-Yes "true";\nAPT::Install-Recommends "false";\n')
        machine.sh("apt-get update; apt-get install curl")
        machine.sh(commands("apt"), env={"URL": URL})
        self.assert_runs(machine, "released")
        machines.form()
        service = Component(machine, "web", count=1).apply(machine)
        service.healthy(machine)
        processes = running(machine)

        self.release("new", lab.package("new"), lab.package("new", "rpm"), lab.OUT / "new/publish")
        machine.sh(commands("Upgrading from a repository"))
        self.assert_runs(machine, "new")
        service.healthy(machine)
        self.assertEqual(processes, running(machine))
        self.assertIn(version_of("released"), machine.run("apt-cache", "madison", "pryvd").stdout)

        self.dnf_accepts_the_repository(laptop)
        machine.sh("apt-get purge pryvd; rm -r /var/lib/pryvd /etc/apt/sources.list.d/pryvd.sources")
        self.the_client_creates_a_cluster(laptop)
        self.assert_runs(machine, "new")

    def assert_runs(self, machine: lab.Machine, build: str) -> None:
        program = f"/proc/{machine.pid()}/exe"
        self.assertEqual(self.on_host(lab.OUT / build / "publish/pryvd", "--version"), machine.sh(f"cmp {program} /usr/bin/pryvd; pryvd --version").stdout)

    def dnf_accepts_the_repository(self, laptop: Laptop) -> None:
        """dnf cannot install the package here, because Debian has no rpms of its dependencies."""
        dnf = ("dnf", "-qy", f"--installroot={self.folder}/dnf", "--releasever=1", f"--setopt=reposdir={self.site}")
        laptop.run("curl", "-fso", "offered.rpm", laptop.run(*dnf, "repoquery", "--location", "pryvd").strip())
        rpmkeys = ("rpmkeys", "--dbpath", self.folder / "rpm")
        laptop.run(*rpmkeys, "--import", self.site / "pryvd.asc")
        self.assertIn("signatures OK", laptop.run(*rpmkeys, "--checksig", "offered.rpm"))

    def the_client_creates_a_cluster(self, laptop: Laptop) -> None:
        shutil.rmtree(laptop.home / "out")
        (laptop.home / "bin/pryvd").unlink()
        script = commands("The client").replace("sudo ", "").replace("/usr/local", str(laptop.home))
        laptop.run("env", f"URL={URL}", f"VERSION={version_of('new')}", "bash", "-ec", script)
        laptop.pryvd("cluster", "create", "prod", "root@n1", "--no-engine", "--no-network", "--yes")
        self.assertIn("already run this package", laptop.pryvd("cluster", "upgrade", "--yes"))
