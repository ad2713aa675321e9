#!/usr/bin/env python3
"""Measures a project behind the gate beside the previous release and the plain disk, at several round trips. Requires root.

The mirror's processes are real, and the services run in network namespaces that have the rules of containers. Their clients are
outside. RELEASED names the previous release's native pryvd-mirror. Exits with 1 if a required result is missed.
"""

import argparse
import dataclasses
import os
import re
import statistics
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

from compare import create_archive, distance, history
import pair as ends
from networks import Network, order_gate
from pair import HERE, Pair, enter, run, until

PROGRAMS = {"plain": ends.MIRROR, "released": os.environ["RELEASED"], "gated": ends.MIRROR}
# Uploads as PHP stores them: a temporary file, a rename, and no flush.
UPLOADER = "import os, sys, time\nwhile True: open(f'{sys.argv[1]}/part', 'wb').write(os.urandom(30_000)); os.rename(f'{sys.argv[1]}/part', f'{sys.argv[1]}/upload'); time.sleep(0.005)"


@dataclasses.dataclass(frozen=True)
class Site:
    pair: Pair
    folder: Path
    network: Network
    other: Network

    def job(self, *command: object) -> float:
        """Returns the seconds until a program has ended, and its exit code could be reported."""
        return timed(lambda: (run(*self.network.inside, *command, cwd=self.folder), self.pair.sender.call(PassesGate=True)))

    def python(self, code: str) -> float:
        return self.job(sys.executable, "-Sc", code)

    def in_image(self, name: str, volume: str, command: str) -> list[str]:
        root = BASE / name
        if not root.exists():
            run("tar", "-xf", OPTIONS.images / f"{name}.tar", f"--one-top-level={root}")
        mounts = f"mkdir -p {self.folder}/{name} {root}/dev {root}/proc; mount --bind {self.folder}/{name} {root}{volume}; mount --rbind /dev {root}/dev"
        return ["unshare", "-mpf", "--kill-child", "sh", "-ec", f"{mounts}; mount -t proc proc {root}/proc; chroot {root} sh -c 'cd {volume}; {command}'; exit"]


@dataclasses.dataclass(frozen=True)
class Row:
    """Each result is a time in seconds. The limits take those of the plain disk and of the previous release, and the round trip."""

    name: str
    required: Callable[[float, float, float], float]
    target: Callable[[float, float, float], float]


def timed(work: Callable[[], object]) -> float:
    started = time.monotonic()
    work()
    return time.monotonic() - started


def files(site: Site) -> Iterator[tuple[Row, float]]:
    def faster(name: str, factor: int, share: float) -> Row:
        return Row(name, lambda _, released, __: released / factor, lambda plain, *_: plain / share)

    yield faster("5,000 small files", 7, 0.25), site.python("import os\nfor n in range(5000): open(f'f{n}', 'wb').write(os.urandom(4096))")
    yield faster("unpacking 2,000 files", 7, 0.25), site.job("tar", "-xf", BASE / "app.tar")
    script = "'pragma journal_mode=wal; create table t (b);' + 'insert into t values (randomblob(200));' * 2000"
    yield faster("2,000 SQLite commits", 6, 0.5), site.python(f"import sqlite3; sqlite3.connect('db').executescript({script})")


def request_row(name: str) -> Row:
    return Row(name, lambda plain, released, _: plain + (released - plain) / 3, lambda plain, _, trip: plain + 2 * trip)


def gitea(site: Site) -> Iterator[tuple[Row, float]]:
    settings = {"database__DB_TYPE": "sqlite3", "security__INSTALL_LOCK": "true", "server__OFFLINE_MODE": "true", "repository__ENABLE_PUSH_CREATE_USER": "true",
                "cron_0X2E_update_checker__ENABLED": "false", "server__LOCAL_ROOT_URL": "http://127.0.0.1:3000/"}
    environment = os.environ | {f"GITEA__{key}": value for key, value in settings.items()} | {"GITEA_CUSTOM": "/data/gitea", "USER": "git"}
    site.network.serve(3000, *site.in_image("gitea", "/data", "entry"), env=environment)
    user = "gosu git gitea admin user create --username ana --password correct-horse1 --email ana@example.com --must-change-password=false --access-token"
    token = re.findall(r"\b[0-9a-f]{40}\b", run(*site.network.inside, *site.in_image("gitea", "/data", user), env=environment))[0]
    run("git", "init", "-q", work := site.pair.base / "work")

    def push() -> float:
        run("sh", "-ec", "for n in $(seq 20); do head -c 3000 /dev/urandom >f$n; done; git add .; git -c user.name=a -c user.email=a@example.com commit -qm m", cwd=work)
        return timed(lambda: run("git", "push", "-q", f"http://ana:{token}@{site.network.address}:3000/ana/notes.git", "HEAD:refs/heads/main", cwd=work))

    yield request_row("a push to Gitea"), statistics.median([push() for _ in range(6)][1:])


def wordpress(site: Site) -> tuple[Callable[[], float], Callable[[], float]]:
    """Returns functions that time a page and an upload. The installation runs without the standby, which only costs time there."""
    environment = os.environ | {f"WORDPRESS_DB_{key}": "blog" for key in ("USER", "NAME", "PASSWORD")} | {"WORDPRESS_DB_HOST": site.other.address}
    environment |= {f"MYSQL_{key}": "blog" for key in ("DATABASE", "USER", "PASSWORD")}
    environment["WORDPRESS_CONFIG_EXTRA"] = "define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);"
    commands = site.in_image("mariadb", "/var/lib/mysql", "entry"), site.in_image("wordpress", "/var/www/html", "entry serve")
    if "opcache" not in (settings := BASE / "wordpress/etc/php/8.2/apache2/php.ini").read_text():
        settings.write_text(settings.read_text() + "zend_extension=opcache\ndate.timezone=UTC\n")
    site.pair.disconnect()
    site.other.serve(3306, *commands[0], env=environment)
    site.network.serve(80, *commands[1], env=environment)
    installation = (HERE / "../machines/apps/blog/install.php").read_text()
    login = run(*site.network.inside, *site.in_image("wordpress", "/var/www/html", "php"), env=environment, input=installation).split()[-1]
    site.pair.sync()

    def request(path: str, *options: str) -> float:
        headers = ["-HHost: blog.example.com", "-HX-Forwarded-Proto: https"]
        return float(run("curl", "-fso/dev/null", "-w%{time_total}", *headers, *options, f"http://{site.network.address}{path}").split()[-1])

    (site.pair.base / "notes.txt").write_text("Notes\n" * 5000)
    return lambda: request("/"), lambda: request("/?rest_route=/wp/v2/media", f"-u{login}", f"-Ffile=@{site.pair.base}/notes.txt")


def upload(site: Site) -> Iterator[tuple[Row, float]]:
    _, request = wordpress(site)
    yield request_row("an upload to WordPress"), statistics.median(request() for _ in range(15))


def page(site: Site) -> Iterator[tuple[Row, float]]:
    request, _ = wordpress(site)
    site.network.start(sys.executable, "-Sc", UPLOADER, site.folder)
    row = Row("a WordPress page beside uploads", lambda _, released, trip: 1.15 * released + 2 * trip, lambda _, released, __: released)
    yield row, statistics.median(request() for _ in range(40))


def mariadb(site: Site) -> Iterator[tuple[Row, float]]:
    options = ["--no-defaults", "--user=root", f"--datadir={site.folder}/db"]
    site.pair.disconnect()
    run(*site.network.inside, "mariadb-install-db", *options)
    site.network.serve(3306, "mariadbd", *options, "--skip-grant-tables", "--skip-name-resolve", f"--socket={site.pair.base}/socket")
    client = ["sysbench", "oltp_update_non_index", f"--mysql-host={site.network.address}", "--mysql-user=root", "--mysql-db=test", "--table-size=50000"]
    run(*client, "prepare")
    site.pair.sync()
    rate = float(re.findall(r"transactions:.*?\(([\d.]+)", run(*client, "--threads=16", "--time=5", "run"))[0])
    yield Row("10,000 updates of 16 MariaDB clients", lambda _, released, __: released / 1.6, lambda _, released, __: released / 2.5), 10_000 / rate


def large_file(site: Site) -> Iterator[tuple[Row, float]]:
    code = "import os\nblock = os.urandom(1 << 20)\nwith open('large', 'wb', 0) as file:\n  for _ in range(500): file.write(block)\n  os.fsync(file.fileno())"
    yield Row("writing 500 MB", lambda *_: 10, lambda *_: 5), site.python(code)


def nginx(site: Site) -> Iterator[tuple[Row, float]]:
    def load(clients: int, name: str) -> float:
        return float(re.findall(r"Requests/sec:\s+([\d.]+)", run("wrk", "-t1", f"-c{clients}", "-d3", f"http://{site.network.address}/{name}"))[0])

    (site.folder / "page").write_bytes(b"x" * 2000)
    (site.folder / "film").write_bytes(os.urandom(20 << 20))
    site.pair.sync()
    server = f"access_log off; open_file_cache max=9; server {{ listen 80; root {site.folder}; }}"
    (settings := site.pair.base / "nginx.conf").write_text(f"daemon off; master_process off; pid {site.pair.base}/pid; events {{}} http {{ {server} }}")
    site.network.serve(80, "nginx", "-e", "stderr", "-c", settings)
    for name, seconds in (("100,000 small pages from nginx", 100_000 / load(16, "page")), ("1 GB from nginx", 50 / load(2, "film"))):
        yield Row(name, lambda _, released, __: released / 0.5, lambda _, released, __: released / 0.9), seconds


WORK = [(files, 5), (gitea, 25), (upload, 25), (mariadb, 5), (page, 0), (page, 5), (large_file, 80), (nginx, 0)]


def measure(work: Callable[[Site], Iterator[tuple[Row, float]]], round_trip_ms: int, kind: str) -> list[tuple[Row, float]]:
    ends.MIRROR = PROGRAMS[kind]
    with Pair(BASE, size=None) as pair, distance(pair, round_trip_ms), Network(1) as network, Network(2) as other:
        if kind == "gated":
            order_gate(pair, network, other)
        pair.sync()
        with history(pair):
            results = list(work(Site(pair, pair.home_disk.path if kind == "plain" else pair.home, network, other)))
            until("the standby is in sync", pair.is_in_sync, seconds=1)
        return results


def main() -> None:
    create_archive(BASE / "app.tar")
    missed = 0
    for work, round_trip_ms in [item for item in WORK if any(part in item[0].__name__ for part in OPTIONS.only)]:
        results = [measure(work, round_trip_ms, kind) for kind in PROGRAMS]
        for (row, plain), (_, released), (_, gated) in zip(*results):
            required, target = (limit(plain, released, round_trip_ms / 1000) for limit in (row.required, row.target))
            verdict = "MISSED" if gated > required else "target" if gated <= target else "required"
            missed += gated > required
            print(f"{row.name}, {round_trip_ms} ms: plain {plain:.3f} s, released {released:.3f} s, gated {gated:.3f} s; "
                  f"required {required:.3f} s, target {target:.3f} s: {verdict} (load {os.getloadavg()[0]:.1f})", flush=True)
    sys.exit(missed > 0)


parser = argparse.ArgumentParser(description=__doc__)
parser.add_argument("--only", nargs="+", default=[""], metavar="PART_OF_A_NAME")
parser.add_argument("--images", type=Path, default=HERE / "../../out/machines/apps")
OPTIONS, BASE = parser.parse_args(), enter(in_memory=False)
for name in [name for name in os.environ if "proxy" in name.lower()]:
    del os.environ[name]
main()
