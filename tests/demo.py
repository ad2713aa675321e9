#!/usr/bin/env python3
"""demo.py [CASE...]: tests 'make demo' and the switch of 'make dev' with the existing build. Requires root.

Each case runs in its own PID, mount and network namespaces, where every process or mount that remains belongs to the case.
RUNS=10 repeats each case, and PRYVD names another program.
"""

import json
import os
import re
import shutil
import signal
import stat
import subprocess
import sys
import tempfile
import time
import urllib.request
from collections.abc import Callable
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")
ROOT = Path(__file__).resolve().parents[1]
PRYVD = Path(os.environ.get("PRYVD", ROOT / f"src/pryvd/bin/{os.environ.get('CONFIGURATION', 'Release')}/net10.0/pryvd"))
NOBODY = 65534
TIMEOUT_SECONDS = 300
DEVICES = {"null": (1, 3), "zero": (1, 5), "random": (1, 8), "urandom": (1, 9), "fuse": (10, 229)}
WITHOUT_FUSE = "FUSE cannot be mounted here"


def mounts() -> set[str]:
    """A mount that this namespace has inherited can vanish at any time."""
    return set(Path("/proc/self/mountinfo").read_text().splitlines())


def other_processes() -> dict[int, str]:
    """Zombies have no command line."""
    found = {}
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        try:
            found[int(file.parent.name)] = file.read_text().replace("\0", " ")
        except (FileNotFoundError, ProcessLookupError):
            continue
    return {pid: line for pid, line in found.items() if line and pid != os.getpid()}


def wait_for(what: str, find: Callable[[], T | None]) -> T:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not (found := find()):
        assert time.monotonic() < deadline, f"timed out waiting for {what}"
        time.sleep(0.2)
    return found


class Computer:
    """A built checkout that any account can read, and a /dev with the permissions that udev sets."""

    def __init__(self, folder: Path) -> None:
        assert os.getpid() == 1, "a case must run in its own namespaces"
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        subprocess.run(["mount", "-t", "tmpfs", "-o", "mode=755", "dev", "/dev"], check=True)
        for name, numbers in DEVICES.items():
            os.mknod(f"/dev/{name}", stat.S_IFCHR, os.makedev(*numbers))
            os.chmod(f"/dev/{name}", 0o666)
        self.folder, self.user = folder, 0
        self.program, self.temporary = folder / "bin" / PRYVD.name, folder / "tmp"
        # A package may be in the making in a subfolder such as linux-x64.
        shutil.copytree(PRYVD.parent, self.program.parent, ignore=lambda at, names: [name for name in names if Path(at) == PRYVD.parent and name.endswith(("-x64", "-arm64"))])
        shutil.copytree(ROOT / "examples", folder / "examples", ignore=shutil.ignore_patterns("bin", "obj"))
        subprocess.run(["chmod", "-R", "a+rX", folder], check=True)
        self.temporary.mkdir()
        self.temporary.chmod(0o1777)
        self._mounts = mounts()

    def start(self, *arguments: str | Path) -> "subprocess.Popen[str]":
        """As a shell does, gives the command its own process group."""
        variables = {"TMPDIR": str(self.temporary), "HOME": str(self.temporary), "DOTNET_EnableDiagnostics": "0"}
        return subprocess.Popen(
            [self.program, *arguments], user=self.user, group=self.user, extra_groups=[], env=os.environ | variables, cwd=self.folder,
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, start_new_session=True)

    def pryvd(self, *arguments: str | Path, code: int = 0) -> str:
        process = self.start(*arguments)
        output = process.communicate(timeout=3 * TIMEOUT_SECONDS)[0]
        assert process.returncode == code, f"exit code {process.returncode} instead of {code}:\n{output}"
        return output

    def demo(self, code: int = 0) -> str:
        output = self.pryvd("dev", "--demo", code=code)
        print(output, end="")
        self.assert_nothing_runs()
        self.assert_no_files()
        return output

    def plant(self, text: str, replacement: str) -> None:
        service = self.folder / "examples/notes/notes.py"
        assert text in service.read_text(), f"notes.py no longer contains '{text}'"
        service.write_text(service.read_text().replace(text, replacement))

    def assert_nothing_runs(self) -> None:
        assert not other_processes(), other_processes()
        assert mounts() <= self._mounts, mounts() - self._mounts

    def assert_no_files(self) -> None:
        assert not any(self.temporary.iterdir()), list(self.temporary.iterdir())


def read_until(process: "subprocess.Popen[str]", text: str) -> None:
    assert process.stdout
    for line in process.stdout:
        print(line, end="")
        if text in line:
            return
    raise AssertionError(f"the output ended without '{text}'")


def root(computer: Computer) -> None:
    output = computer.demo()
    assert WITHOUT_FUSE not in output and "which is in sync" in output
    assert re.search(r"^Lost: 0 of \d{3,} ", output, re.M)


def user(computer: Computer) -> None:
    computer.user = NOBODY
    root(computer)


def without_fuse(computer: Computer) -> None:
    os.unlink("/dev/fuse")
    computer.user = NOBODY
    assert WITHOUT_FUSE in computer.demo()


def interrupted(computer: Computer) -> None:
    for moment in ("Starting three daemons", "A client stores notes"):
        demo = computer.start("dev", "--demo")
        read_until(demo, moment)
        os.killpg(demo.pid, signal.SIGINT)
        assert demo.wait(TIMEOUT_SECONDS) == 130
        computer.assert_nothing_runs()
        computer.assert_no_files()


def lost_write(computer: Computer) -> None:
    """The service loses one row when it starts on the standby."""
    computer.plant('(name TEXT PRIMARY KEY)"', '(name TEXT PRIMARY KEY); DELETE FROM notes WHERE rowid = 50"')
    output = computer.demo(code=1)
    assert "Lost: 1 of" in output and "A promise was broken" in output


def lost_write_without_fuse(computer: Computer) -> None:
    """A standby with an interval excuses only the last writes."""
    os.unlink("/dev/fuse")
    computer.plant('(name TEXT PRIMARY KEY)"', '(name TEXT PRIMARY KEY); DELETE FROM notes WHERE rowid = 1"')
    assert "A promise was broken" in computer.demo(code=1)


def switch(computer: Computer) -> None:
    data = computer.temporary / "dev"

    def ask(node: str, *command: str) -> dict:
        output = computer.start(*command, "-o", "json", "--socket", data / f"{node}.sock").communicate(timeout=TIMEOUT_SECONDS)[0]
        return json.JSONDecoder().raw_decode(output)[0] if output.startswith("{") else {}

    def service(node: str) -> dict:
        instances = ask(node, "component", "show", "notes").get("component", {}).get("instances", [])
        return next((item for item in instances if item["state"] == "healthy" and (item["standby"] or {}).get("in_sync")), {})

    def note(instance: dict, content: bytes | None = None) -> bytes | None:
        request = urllib.request.Request(f"http://{instance['address']}:{instance['ports']['http']}/notes/a", content, method="PUT" if content else "GET")
        try:
            return urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request, timeout=30).read()
        except OSError:
            return None

    assert "No 'pryvd dev' is running" in computer.pryvd("dev", "--off", "n1", "--data-dir", data, code=1)
    dev = computer.start("dev", "--data-dir", data)
    read_until(dev, "The cluster is up")
    assert "has no node 'n4'" in computer.pryvd("dev", "--off", "n4", "--data-dir", data, code=1)
    wait_for("three voters", lambda: [member["role"] for member in ask("n1", "status").get("members", [])] == ["voter"] * 3)
    first = wait_for("a write", lambda: (found := service("n1")) and note(found, b"tea") and service("n1"))
    computer.pryvd("dev", "--off", first["node"], "--data-dir", data)
    assert not [line for line in other_processes().values() if str(data / first["node"]) in line]
    wait_for("the failover", lambda: (found := service(first["standby"]["node"])) and found["node"] != first["node"] and note(found) == b"tea")
    computer.pryvd("dev", "--on", first["node"], "--data-dir", data)
    wait_for("the node's return", lambda: service(first["node"]))
    wait_for("all examples", lambda: {item["state"] for component in ask("n1", "component", "list").get("components", []) for item in component["instances"]} == {"healthy"})
    os.killpg(dev.pid, signal.SIGINT)
    assert dev.wait(TIMEOUT_SECONDS) == 0
    computer.assert_nothing_runs()


def switch_as_user(computer: Computer) -> None:
    computer.user = NOBODY
    switch(computer)


CASES = {case.__name__: case for case in (root, user, without_fuse, interrupted, lost_write, lost_write_without_fuse, switch, switch_as_user)}


def run(name: str) -> bool:
    started = time.monotonic()
    with tempfile.TemporaryDirectory(prefix="pryvd-", dir="/tmp") as folder:
        namespaces = ["unshare", "--pid", "--kill-child", "--mount-proc", "--net"]
        has_passed = subprocess.call([*namespaces, sys.executable, "-u", __file__, "--inside", name, folder]) == 0
    print(f"{name}: {'passed' if has_passed else 'FAILED'} in {time.monotonic() - started:.0f} s\n", flush=True)
    return has_passed


def main(arguments: list[str]) -> int | str:
    if arguments[:1] == ["--inside"]:
        CASES[arguments[1]](Computer(Path(arguments[2])))
        return 0
    if os.geteuid() != 0 or not set(arguments) <= set(CASES):
        return f"{__doc__}The cases are: {' '.join(CASES)}"
    results = [run(name) for name in arguments or CASES for _ in range(int(os.environ.get("RUNS", "1")))]
    print(f"{results.count(True)} passed, {results.count(False)} failed, 0 skipped")
    return 0 if all(results) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
