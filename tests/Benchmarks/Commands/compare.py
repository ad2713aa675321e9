#!/usr/bin/env python3
"""Times the commands that move much data beside the plain tools, at two sizes, on the node and over ssh.

Requires root, podman, rsync, curl and sshd. PRYVD names the program. The exit code is 1 if a goal is missed.
"""

import argparse
import contextlib
import json
import os
import shlex
import shutil
import statistics
import subprocess
import sys
import time
from dataclasses import dataclass
from pathlib import Path

TESTS = Path(__file__).resolve().parents[2]
sys.dont_write_bytecode = True
sys.path += [str(TESTS / "postgres"), str(TESTS / "compose")]

import lab
from registry import layer

MIB = 1 << 20
FILES, FILE_BYTES, LARGE_MIB, LOG_LINES = 500, 4096, 10, 20_000
ROUND_TRIP_MS = 25
IMAGE = "localhost/app:1"
PUBLISHED, FORWARDED, TUNNELLED = 8080, 18080, 18081
SYNC_GOAL, STREAM_GOAL = 3, 4
# A sync may read and write this share of the data, besides what the programs need for themselves.
CHANGED_SHARE, OWN_BYTES = 0.05, 4 * MIB
LOG_LINE = '10.0.0.1 - - "GET /shop/item/{:07} HTTP/1.1" 200 "Mozilla/5.0 (X11; Linux x86_64)"\n'


@dataclass(frozen=True)
class Cost:
    seconds: float = 0
    bytes: float = 0


def transferred() -> int:
    """The bytes that all processes of the lab have read and written, including those that have exited."""
    total = 0
    for path in Path("/proc").glob("[0-9]*/io"):
        with contextlib.suppress(OSError):
            words = path.read_text().split()
            total += int(words[1]) + int(words[3])
    return total


def measure(line: str) -> Cost:
    before, started = transferred(), time.monotonic()
    lab.run("bash", "-o", "pipefail", "-ec", line)
    return Cost(time.monotonic() - started, transferred() - before)


def median(costs: list[Cost]) -> Cost:
    return Cost(statistics.median(cost.seconds for cost in costs), statistics.median(cost.bytes for cost in costs))


def start(*command: str) -> subprocess.Popen[bytes]:
    return subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def start_ssh(node: lab.Machine) -> None:
    """Makes 'node' the name of this lab for ssh, with a delay, and saves it as a context."""
    here = Path.cwd()
    lab.run("mount", "-t", "tmpfs", "own", "/run")
    Path("/run/sshd").mkdir()
    lab.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", "key")
    settings = ["ListenAddress=127.0.0.1", f"AuthorizedKeysFile={here}/key.pub", "StrictModes=no", "PidFile=none"]
    start("/usr/sbin/sshd", "-D", "-f", "/dev/null", "-h", f"{here}/key", *(f"-o{setting}" for setting in settings))
    start(sys.executable, str(TESTS / "Benchmarks/Mirror/delay.py"), "2222", "22", str(ROUND_TRIP_MS))
    Path("known_hosts").write_text(f"[127.0.0.1]:2222 {Path('key.pub').read_text()}")
    Path("ssh_config").write_text(f"HostName 127.0.0.1\nPort 2222\nIdentityFile {here}/key\nUserKnownHostsFile {here}/known_hosts\n")
    Path("bin").mkdir()
    Path("bin/ssh").write_text(f'#!/bin/sh\nexec {shutil.which("ssh")} -F {here}/ssh_config "$@"\n')
    Path("bin/ssh").chmod(0o755)
    os.environ.update(PATH=f"{here}/bin:{os.environ['PATH']}", XDG_CONFIG_HOME=f"{here}/config")
    lab.until("sshd answers", lambda: lab.attempt("ssh", "node", "true").returncode == 0, seconds=20)
    lab.run(lab.PRYVD, "context", "add", "far", f"ssh://node{node.socket}")


class Project:
    """One service with a mounted folder, and a plain copy of that folder."""

    def __init__(self, node: lab.Machine, scale: int, rounds: int) -> None:
        self.node, self.rounds, self.name = node, rounds, f"shop{scale}"
        self.folder = Path.cwd() / self.name
        self.data = self.folder / "data"
        self.plain = Path.cwd() / f"plain-{self.name}"
        self.live = Path(f"/proc/{node.pid}/root{node.data}/pryvd/homes/{self.name}/0/data")
        self.is_remote = False
        self.missed: list[str] = []
        for number in range(FILES * scale):
            (self.data / str(number // 100)).mkdir(parents=True, exist_ok=True)
            (self.data / f"{number // 100}/photo-{number}.jpg").write_bytes(os.urandom(FILE_BYTES))
        (self.data / "large").write_bytes(os.urandom(LARGE_MIB * MIB * scale))
        (self.data / "log").write_text("".join(map(LOG_LINE.format, range(LOG_LINES * scale))))
        self.size = sum(path.stat().st_size for path in self.data.rglob("*"))
        service = {"image": IMAGE, "command": ["sh", "-c", 'trap "exit 0" TERM; httpd -f -p 80 -h /data & wait'], "ports": [f"{PUBLISHED}:80"]}
        service |= {"volumes": ["./data:/data", "store:/store"], "environment": {"SETTING": "${SETTING:-}"}}
        project = {"services": {"web": service}, "volumes": {"store": {}}, "x-pryvd": {"update": {"healthy_for": "0s"}}}
        (self.folder / "compose.yaml").write_text(json.dumps(project))
        self.plain.mkdir()
        self.shell(f"pryvd compose up -d; pryvd data pull; rsync -a data/ {self.plain}/data/")

    def shell(self, line: str) -> Cost:
        """In the line, 'there LINE' runs another line on the node."""
        target = "--context far" if self.is_remote else f"--socket {self.node.socket}"
        there = "ssh node" if self.is_remote else "sh -c"
        return measure(f'cd {self.folder}; pryvd() {{ {lab.PRYVD} {target} --timeout 100s "$@"; }}; there() {{ {there} "$1"; }}; {line}')

    def compare(self, name: str, ours: str, plain: str, goal: float, before: str = ":", restart: Cost = Cost()) -> None:
        pairs = []
        for _ in range(self.rounds):
            self.shell(before)
            pairs.append((self.shell(ours), self.shell(plain)))
        own, other = (median(list(side)) for side in zip(*pairs))
        ratio, extra = max(0, own.seconds - restart.seconds) / other.seconds, max(0, own.bytes - restart.bytes)
        misses = [f"over {goal} times"] if ratio > goal else []
        if goal == SYNC_GOAL and extra > CHANGED_SHARE * self.size + OWN_BYTES:
            misses.append("moves unchanged data")
        row = f"{name}, {self.size / MIB:.0f} MiB{', ssh' if self.is_remote else ''}"
        print(f"{row:42}{own.seconds:8.2f}{restart.seconds:8.2f}{other.seconds:8.3f}{ratio:7.1f}{extra / MIB:8.1f}  {', '.join(misses)}", flush=True)
        self.missed += [row] if misses else []

    def sync(self) -> None:
        copy = f"{'node:' if self.is_remote else ''}{self.plain}/data/"
        send, fetch, add = f"rsync -a --delete data/ {copy}", f"rsync -a {copy} data/", "date +%N >data/0/$(date +%s%N)"
        add_live = f"name=0/$(date +%s%N); echo | tee {self.live}/$name >{self.plain}/data/$name"
        up, pull, push = "pryvd compose up -d", "pryvd data pull", "pryvd data push ./data --yes --no-restore-point"
        update = median([self.shell(f"echo SETTING=$(date +%s%N) >.env; {up}") for _ in range(self.rounds)])
        restart = median([self.shell("pryvd compose stop web; pryvd compose start web") for _ in range(self.rounds)])
        self.compare("up, unchanged", up, send, SYNC_GOAL)
        self.compare("up, one new file", up, send, SYNC_GOAL, before=add, restart=update)
        self.compare("pull, unchanged", pull, fetch, SYNC_GOAL)
        self.compare("pull, one new file", pull, fetch, SYNC_GOAL, before=add_live)
        self.compare("push, unchanged", push, send, SYNC_GOAL, restart=restart)
        self.compare("push, one new file", push, send, SYNC_GOAL, before=add, restart=restart)
        self.shell(f"diff -r data {self.live}; {up}")

    def streams(self) -> None:
        engine = [*self.node.inside, "env", f"CONTAINERS_CONF={os.environ['CONTAINERS_CONF']}", *self.node.engine]
        container = lab.run(*engine, "ps", "-q", f"--filter=name={self.name}-").split()[0]
        inside, web = f"{shlex.join(engine)} exec -i {container}", f"{self.name}/web"
        self.compare("exec, input", f"cat data/large | pryvd exec -T {web} wc -c", f"cat data/large | there '{inside} wc -c'", STREAM_GOAL)
        self.compare("exec, output", f"pryvd exec -T {web} cat /data/large | wc -c", f"there '{inside} cat /data/large' | wc -c", STREAM_GOAL)
        clear = f"rm -rf ours theirs {self.live}/../store/in {self.plain}/in; mkdir theirs {self.plain}/in"
        self.compare("cp to a service", f"pryvd cp data {web}:/store/in", f"tar -C data -c . | there 'tar -C {self.plain}/in -x'", STREAM_GOAL, clear)
        self.compare("cp from a service", f"pryvd cp {web}:/data ours", f"there 'tar -C {self.live} -c .' | tar -C theirs -x", STREAM_GOAL, clear)
        self.shell(f"diff -r data ours; {clear}")
        self.compare("logs", f"pryvd logs {web} -n 0 | wc -l", f"there 'cat {self.live}/log' | wc -l", STREAM_GOAL)
        self.forward(web)

    def forward(self, web: str) -> None:
        target = ["--context", "far"] if self.is_remote else ["--socket", str(self.node.socket)]
        direct = f"{self.node.address}:{PUBLISHED}"
        tunnels = [start(lab.PRYVD, *target, "port-forward", web, f"{FORWARDED}:80"), start("ssh", "-NL", f"{TUNNELLED}:{direct}", "node")]
        addresses = [f"127.0.0.1:{FORWARDED}", f"127.0.0.1:{TUNNELLED}" if self.is_remote else direct]
        for address in addresses:
            lab.until("the port is forwarded", lambda: lab.attempt("curl", "-sfI", f"http://{address}/large").returncode == 0, seconds=30)
        ours, plain = (f"curl -sf -o /dev/null http://{address}/large" for address in addresses)
        self.compare("port-forward", ours, plain, STREAM_GOAL)
        for tunnel in tunnels:
            tunnel.terminate()
            tunnel.wait()

    def write_log(self) -> None:
        last = (self.data / "log").read_text().splitlines()[-1]
        self.shell(f"pryvd exec -T {self.name}/web sh -c 'cat /data/log >/proc/1/fd/1'")
        lab.until("the log is stored", lambda: last in self.node.pryvd("logs", f"{self.name}/web", "-n", "1"))


def main() -> int:
    parser = argparse.ArgumentParser('make bench ARGS="commands ..."', description=__doc__)
    parser.add_argument("--rounds", type=int, default=3, help="how many times each figure is measured on each side")
    parser.add_argument("--scales", type=int, nargs="+", default=[1, 10], help="multiples of the usual size")
    parser.add_argument("--folder", type=Path, default=Path(f"/tmp/pryvd-commands-{time.time_ns() // 1000}"))
    options = parser.parse_args()
    lab.enter(options.folder)
    node, missed = lab.Machine(1, disk_gb=8), []
    try:
        lab.create_cluster([node])
        Path("image.tar").write_bytes(layer("sh cat wc httpd"))
        node.import_image(IMAGE, "image.tar")
        start_ssh(node)
        print(f"{'':42}{'pryvd':>8}{'restart':>8}{'plain':>8}{'ratio':>7}{'MiB':>8}")
        for scale in options.scales:
            project = Project(node, scale, options.rounds)
            project.write_log()
            for work in (project.streams, project.sync):
                for project.is_remote in (False, True):
                    work()
            missed += project.missed
            node.pryvd("component", "delete", project.name, "--purge", "--yes")
            shutil.rmtree(project.folder)
    finally:
        node.keep_logs()
    print(f"\nMedians of {options.rounds} rounds, in seconds. The ratio and the MiB that were read or written exclude the restart.")
    print(f"Load average {os.getloadavg()[0]:.1f} on {os.cpu_count()} CPUs. {len(missed)} goals were missed.")
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
