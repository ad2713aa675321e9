#!/usr/bin/env python3
"""Measures compose projects with a standby beside the previous release and the plain disk, at several round trips. Requires root.

Each release has a cluster of three daemons with a container engine, and the clients are outside. RELEASED names the previous
release's pryvd, which needs its native pryvd-mirror beside it. Exits with 1 if a row has become slower by more than a fifth.
"""

import argparse
import os
import re
import shutil
import statistics
import sys
import time
import urllib.parse
import urllib.request
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

TESTS = Path(__file__).resolve().parents[2]
sys.path.append(str(TESTS / "postgres"))
import lab
from clusters import Cluster, Image, Project
from lab import Machine, attempt, run, until

IMAGES = Path(os.environ.get("PRYVD_MACHINES", TESTS / "../out/machines")).resolve()
RELEASED = os.path.abspath(os.environ["RELEASED"])
ENTRY = 'ENTRYPOINT ["entry"]'
PYTHON = Image("localhost/python:1", IMAGES / "images/python.tar")
NGINX = Image("localhost/nginx:1", Path("nginx.tar"))
GITEA = Image("localhost/gitea:1", IMAGES / "apps/gitea.tar", (ENTRY, "ENV GITEA_CUSTOM=/data/gitea", "ENV USER=git"))
MARIADB = Image("localhost/mariadb:1", IMAGES / "apps/mariadb.tar", (ENTRY,))
WORDPRESS = Image("localhost/wordpress:1", IMAGES / "apps/wordpress.tar", (ENTRY, 'CMD ["serve"]', "WORKDIR /var/www/html"))
POSTGRES_DATA = "/var/lib/postgresql/data"
POSTGRES = Image("localhost/postgres:15", IMAGES / "images/postgres.tar", ('ENTRYPOINT ["docker-entrypoint.sh"]', 'CMD ["postgres"]', f"ENV PGDATA={POSTGRES_DATA}"))

SCRIPTS = ["./service.py:/service.py:ro", "./workloads.py:/workloads.py:ro"]
START_SERVICE = "ln -sf busybox /bin/tar; ln -sf busybox /bin/dd; exec python3 /service.py"
SERVICE = {"app": {"image": PYTHON, "command": ["sh", "-ec", START_SERVICE], "ports": ["8000:8000"], "volumes": ["data:/data", *SCRIPTS]}}
DATABASE = {"db": {"image": MARIADB, "ports": ["3306:3306"], "volumes": ["db:/var/lib/mysql"],
                   "environment": {f"MYSQL_{key}": "blog" for key in ("DATABASE", "USER", "PASSWORD")}}}
BLOG_SETTINGS = {f"WORDPRESS_DB_{key}": "blog" for key in ("USER", "NAME", "PASSWORD")} | {
    "WORDPRESS_DB_HOST": "db", "WORDPRESS_CONFIG_EXTRA": "define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);"}
BLOG = DATABASE | {"web": {"image": WORDPRESS, "ports": ["8080:80"], "environment": BLOG_SETTINGS,
                           "volumes": ["html:/var/www/html", "./php.ini:/etc/php/8.2/apache2/conf.d/site.ini:ro"]}}
GITEA_SETTINGS = {"database__DB_TYPE": "sqlite3", "security__INSTALL_LOCK": "true", "server__OFFLINE_MODE": "true",
                  "repository__ENABLE_PUSH_CREATE_USER": "true", "cron_0X2E_update_checker__ENABLED": "false"}
FORGE = {"server": {"image": GITEA, "ports": ["3000:3000"], "volumes": ["data:/data"],
                    "environment": {f"GITEA__{key}": value for key, value in GITEA_SETTINGS.items()}}}
REPLICATED = {"db": {"image": POSTGRES, "volumes": [f"db:{POSTGRES_DATA}"], "environment": {"POSTGRES_PASSWORD": "bench"}, "x-pryvd": {"replicas": 3}}}
START_NGINX = "head -c 2000 /dev/zero >/data/page; head -c 20971520 /dev/urandom >/data/film; exec nginx -e stderr -c /nginx.conf"
STATIC = {"web": {"image": NGINX, "command": ["sh", "-ec", START_NGINX], "ports": ["8080:80"], "volumes": ["data:/data", "./nginx.conf:/nginx.conf:ro"]}}
FILES = {
    "php.ini": "zend_extension=opcache\ndate.timezone=UTC\n",
    "notes.txt": "Notes\n" * 5000,
    "nginx.conf": "daemon off; master_process off; user root; pid /pid; events {} http { access_log off; open_file_cache max=9; server { listen 80; root /data; } }",
}

# The factor by which a row may be slower than with the previous release.
MAX_SLOWDOWN = 1.2

# The name and the seconds of each row.
Results = Iterator[tuple[str, float]]


@dataclass(frozen=True)
class Work:
    measure: Callable[[Project], Results]
    services: dict[str, Any]
    round_trip_ms: int


def timed(work: Callable[[], object]) -> float:
    started = time.monotonic()
    work()
    return time.monotonic() - started


def await_answer(url: str) -> None:
    until(f"{url} answers", lambda: attempt("curl", "-sm5", "-o/dev/null", url).returncode == 0)


def call(project: Project, path: str) -> str:
    with urllib.request.urlopen(project.url(8000, urllib.parse.quote(path)), timeout=600) as response:
        return str(response.read().decode())


def step(project: Project, name: str, folder: str = "files") -> float:
    """Returns the step's seconds, plus the time for which its answer was held."""
    await_answer(project.url(8000))
    run("sync")
    started = time.monotonic()
    seconds, in_service = map(float, call(project, f"/step/{folder}/{name}").split())
    return seconds + time.monotonic() - started - in_service


def files(project: Project) -> Results:
    for name in ("creating 5,000 files of 4 kB", "unpacking an archive of 2,000 files"):
        yield name, step(project, name)
    yield "2,000 SQLite commits right after that", step(project, "2,000 SQLite commits")


def commits(project: Project) -> Results:
    name = "2,000 SQLite commits"
    yield name, statistics.median(step(project, name, f"round{number}") for number in range(3))


def large_file(project: Project) -> Results:
    name = "writing a large file of 500 MB"
    yield name, step(project, name)


def nearby(project: Project) -> Results:
    names = ["2,000 SQLite commits", "20,000 appends of 100 bytes", "creating 5,000 files of 4 kB", "reading those files from the cache",
             "unpacking an archive of 2,000 files", "writing a large file of 500 MB", "reading the large file from the cache",
             "a million random writes to a mapped file"]
    rounds = [[step(project, name, f"round{number}") for name in names] for number in range(3)]
    for name, seconds in zip(names, zip(*rounds)):
        yield name, statistics.median(seconds)


def gitea(project: Project) -> Results:
    await_answer(project.url(3000))
    user = "gitea admin user create --username ana --password correct-horse1 --email ana@example.com --must-change-password=false --access-token"
    [token] = re.findall(r"\b[0-9a-f]{40}\b", project.exec("-u", "git", f"{project.name}/server", "--", *user.split()))
    run("sh", "-ec", "rm -rf work; git init -q work")

    def push() -> float:
        commit = "git add .; git -c user.name=a -c user.email=a@example.com commit -qm m"
        run("sh", "-ec", f"cd work; for n in $(seq 20); do head -c 3000 /dev/urandom >f$n; done; {commit}")
        url = project.url(3000, "/ana/notes.git").replace("//", f"//ana:{token}@")
        return timed(lambda: run("git", "-C", "work", "push", "-q", url, "HEAD:refs/heads/main"))

    yield "a push to Gitea", statistics.median([push() for _ in range(8)][1:])


def install_wordpress(project: Project) -> str:
    """Returns the login."""
    await_answer(project.url(8080))
    await_mariadb(project)
    return project.exec(f"{project.name}/web", "php", text=(TESTS / "machines/apps/blog/install.php").read_text()).split()[-1]


def await_mariadb(project: Project) -> None:
    until("MariaDB answers", lambda: attempt("mariadb", f"-h{project.home.address}", "-ublog", "-pblog", "-eselect 1").returncode == 0)


def visit_blog(project: Project, path: str, *options: str) -> float:
    headers = ["-HHost: blog.example.com", "-HX-Forwarded-Proto: https"]
    return float(run("curl", "-fso/dev/null", "-w%{time_total}", *headers, *options, project.url(8080, path)))


def upload(project: Project) -> Results:
    options = [f"-u{install_wordpress(project)}", "-Ffile=@notes.txt"]
    yield "an upload to WordPress", statistics.median(visit_blog(project, "/?rest_route=/wp/v2/media", *options) for _ in range(25))


def page(project: Project) -> Results:
    install_wordpress(project)
    await_answer(project.url(8000))
    call(project, "/uploads")
    yield "a WordPress page beside uploads", statistics.median(visit_blog(project, "/") for _ in range(80))


def queries(project: Project) -> Results:
    """Both sides have the primary on the service's node."""
    [primary] = [item for item in project.cluster.instances(f"{project.name}.db") if item["role"] == "primary"]
    if primary["node"] != project.home.name:
        project.home.pryvd("component", "switchover", f"{project.name}/db", "--to", project.home.name, "--yes")
    await_answer(project.url(8000, "/page"))
    call(project, "/uploads")
    yield "50 queries to a replicated PostgreSQL beside uploads", statistics.median(timed(lambda: call(project, "/page")) for _ in range(300))


def mariadb(project: Project) -> Results:
    await_mariadb(project)
    login = [f"--mysql-{key}=blog" for key in ("user", "password", "db")]
    client = ["sysbench", "oltp_update_non_index", f"--mysql-host={project.home.address}", *login, "--table-size=50000"]
    run(*client, "prepare")
    rate = float(re.findall(r"transactions:.*?\(([\d.]+)", run(*client, "--threads=16", "--time=8", "run"))[0])
    yield "10,000 updates of 16 MariaDB clients", 10_000 / rate


def nginx(project: Project) -> Results:
    def rate(clients: int, name: str) -> float:
        return float(re.findall(r"Requests/sec:\s+([\d.]+)", run("wrk", "-t1", f"-c{clients}", "-d4", project.url(8080, name)))[0])

    await_answer(project.url(8080, "/film"))
    for name, seconds in (("100,000 small pages from nginx", 100_000 / rate(16, "/page")), ("1 GB from nginx", 50 / rate(2, "/film"))):
        yield name, seconds


# Replicas need the private network, so they come last. Without the kernel's WireGuard, it would limit the other rows.
WORK = [
    Work(files, SERVICE, 5), Work(commits, SERVICE, 5), Work(gitea, FORGE, 25), Work(upload, BLOG, 25), Work(mariadb, DATABASE, 5),
    Work(page, BLOG | SERVICE, 0), Work(page, BLOG | SERVICE, 5), Work(large_file, SERVICE, 80), Work(nginx, STATIC, 0), Work(nearby, SERVICE, 0),
    Work(queries, SERVICE | REPLICATED, 0), Work(queries, SERVICE | REPLICATED, 5),
]


def create_files() -> None:
    for name, text in FILES.items():
        Path(name).write_text(text)
    program = shutil.which("nginx")
    script = f"""mkdir -p root/bin root/etc root/var/lib/nginx; cp /bin/busybox root/bin/; for name in sh head; do ln -s busybox root/bin/$name; done
        echo root:x:0:0::/:/bin/sh >root/etc/passwd; echo root:x:0: >root/etc/group
        cp -L --parents {program} $(ldd {program} | grep -o '/[^ ]*') root; tar -cf {NGINX.archive} -C root ."""
    run("sh", "-ec", script)


def measure(work: Work, cluster: Cluster, standby: str) -> list[tuple[str, float]]:
    has_replicas = work.measure is queries
    if has_replicas:
        cluster.first.pryvd("network", "enable", "--yes")
    with cluster.distance(work.round_trip_ms), cluster.deploy(work.services, standby, standby != "none" and not has_replicas) as project:
        return list(work.measure(project))


def compare(work: Work, current: Cluster, previous: Cluster) -> int:
    """Returns the number of rows that are too slow."""
    sides = [measure(work, current, "none"), measure(work, previous, "continuous"), measure(work, current, "continuous")]
    missed = 0
    for (name, plain), (_, released), (_, own) in zip(*sides):
        missed += (is_slow := own > MAX_SLOWDOWN * released)
        print(f"{name}, {work.round_trip_ms} ms: plain {plain:.4f} s, released {released:.4f} s, this release {own:.4f} s{': TOO SLOW' * is_slow}", flush=True)
    return missed


def main() -> int:
    parser = argparse.ArgumentParser('make bench ARGS="distances ..."', description=__doc__)
    parser.add_argument("--only", nargs="+", choices=sorted({work.measure.__name__ for work in WORK}))
    options = parser.parse_args()
    lab.enter(folder := Path(f"/tmp/pryvd-distances-{time.time_ns() // 1000}"))
    create_files()
    machines = [Machine(number, disk_gb=20) for number in range(1, 7)]
    try:
        current, previous = Cluster(machines[:3], lab.PRYVD), Cluster(machines[3:], RELEASED)
        missed = sum(compare(work, current, previous) for work in WORK if not options.only or work.measure.__name__ in options.only)
    finally:
        for machine in machines:
            machine.keep_logs()
    shutil.rmtree(folder)
    return 1 if missed else 0


if __name__ == "__main__":
    sys.exit(main())
