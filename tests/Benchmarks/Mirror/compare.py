#!/usr/bin/env python3
"""Compares a mirrored folder with a plain one on the same disk, with encryption and history. Requires root."""

import argparse
import contextlib
import os
import re
import statistics
import subprocess
import sys
import threading
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parents[2] / "mirror"))
from pair import HERE, PORT, Pair, enter, run, until
from workloads import file_steps

HISTORY_INTERVAL, HISTORY_POINTS = 10, 6


def cpu_seconds(pair: Pair) -> float:
    threads = [path for end in (pair.sender, pair.receiver) for path in Path(f"/proc/{end.process.pid}/task").iterdir()]
    return sum(int((thread / "schedstat").read_text().split()[0]) for thread in threads) / 1e9


@contextlib.contextmanager
def history(pair: Pair) -> Iterator[None]:
    """Adds points as the daemon does. Old ones are merged into one for each minute."""

    def record() -> None:
        points: list[int] = []
        while not ended.wait(HISTORY_INTERVAL):
            with pair.held() as call:
                points.append(call("AddPoint")["Point"])
            pair.open(Keep={"UpTo": points[-1], "Points": points[::HISTORY_POINTS] + points[-HISTORY_POINTS:]})

    with pair.held() as first:
        first("AddPoint")
    ended, thread = threading.Event(), threading.Thread(target=record)
    thread.start()
    try:
        yield
    finally:
        ended.set()
        thread.join()


def measure_idle(pair: Pair) -> None:
    before = cpu_seconds(pair)
    time.sleep(10)
    memory = [re.findall(r"(?:VmRSS|RssAnon):\s+(\d+)", Path(f"/proc/{end.process.pid}/status").read_text()) for end in (pair.sender, pair.receiver)]
    sizes = " and ".join(f"{int(own) / 1024:.1f} MB private of {int(total) >> 10} MB" for total, own in memory)
    print(f"idle sender and receiver: {(cpu_seconds(pair) - before) * 10:.2f} % of a core, {sizes}")


@contextlib.contextmanager
def distance(pair: Pair, round_trip_ms: int) -> Iterator[None]:
    if not round_trip_ms:
        yield
        return
    with subprocess.Popen([sys.executable, Path(__file__).with_name("delay.py"), str(PORT + 1), str(PORT), str(round_trip_ms)]) as relay:
        pair.port = PORT + 1
        try:
            yield
        finally:
            relay.kill()


def measure_files(pair: Pair, names: list[str]) -> None:
    for name, step in file_steps(pair.base).items():
        if not any(part in name for part in names):
            continue
        seconds = []
        for folder in (pair.home_disk.path, pair.home):
            pair.sync()
            with pair.held():
                run("sync", "-f", pair.base)
            epoch = pair.record["Epoch"]
            seconds.append(step(folder))
        remark = "" if pair.record["Epoch"] == epoch else ", and the standby fell behind"
        print(f"{name}: plain {seconds[0]:.2f} s, mirrored {seconds[1]:.2f} s, {seconds[0] / seconds[1]:.2f} ×{remark}", flush=True)


def measure_wordpress(pair: Pair, images: Path) -> None:
    """WordPress and MariaDB run in the images of the test 'apps', with their volumes in the given folder."""
    login = {"HOST": "127.0.0.1", "USER": "blog", "NAME": "blog", "PASSWORD": "blog"}
    environment = os.environ | {f"WORDPRESS_DB_{key}": value for key, value in login.items()}
    environment |= {f"MYSQL_{key}": "blog" for key in ("DATABASE", "USER", "PASSWORD")}
    environment["WORDPRESS_CONFIG_EXTRA"] = "define('WP_HTTP_BLOCK_EXTERNAL', true); define('DISABLE_WP_CRON', true);"
    volumes = {"mariadb": "/var/lib/mysql", "wordpress": "/var/www/html"}
    for name in volumes:
        run("tar", "-xf", images / f"{name}.tar", f"--one-top-level={pair.base / name}")
    for option in ("zend_extension=opcache", "date.timezone=UTC"):
        run("sh", "-c", f"echo {option} >>{pair.base}/wordpress/etc/php/8.2/apache2/php.ini")

    def inside(name: str, folder: Path, command: str) -> list[str]:
        root, volume = pair.base / name, volumes[name]
        mounts = f"mkdir -p {folder}/{name} {root}/dev {root}/proc; mount --bind {folder}/{name} {root}{volume}; mount --rbind /dev {root}/dev"
        mounts += f"; mount -t proc proc {root}/proc"
        return ["unshare", "-mpf", "--kill-child", "sh", "-ec", f"{mounts}; chroot {root} sh -c 'cd {volume}; {command}'; exit"]

    def load_page() -> float:
        headers = ["-HHost: blog.example.com", "-HX-Forwarded-Proto: https"]
        page = run("curl", "-fsw", " %{time_total}", "--noproxy", "*", *headers, "http://127.0.0.1/")
        assert "Hello world" in page, page[-500:]
        return float(page.split()[-1])

    medians = []
    for folder in (pair.home_disk.path, pair.home):
        commands = [inside("mariadb", folder, "entry"), inside("wordpress", folder, "entry serve")]
        servers = [subprocess.Popen(command, env=environment, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) for command in commands]
        until("both listen", lambda: all(f":{port} " in run("ss", "-ltn") for port in (80, 3306)))
        run(*inside("wordpress", folder, "php"), env=environment, input=(HERE / "../machines/apps/blog/install.php").read_text())
        medians.append(statistics.median(load_page() for _ in range(100)))
        for server in servers:
            server.kill()
        until("both have stopped", lambda: not re.search(":(80|3306) ", run("ss", "-ltn")))
    print(f"a WordPress page: plain {medians[0]:.3f} s, mirrored {medians[1]:.3f} s, {medians[0] / medians[1]:.2f} ×", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--only", choices=["files", "wordpress"])
    parser.add_argument("--round-trips", type=int, nargs="+", default=[0, 1, 5], metavar="MS")
    parser.add_argument("--steps", nargs="+", default=[""], metavar="PART_OF_A_NAME")
    parser.add_argument("--images", type=Path, default=HERE / "../../out/machines/apps")
    options, base = parser.parse_args(), enter(in_memory=False)
    for round_trip_ms in options.round_trips if options.only in (None, "files") else []:
        print(f"round trip of {round_trip_ms} ms, load average {os.getloadavg()[0]:.1f}")
        with Pair(base, size=None) as pair, distance(pair, round_trip_ms):
            pair.sync()
            if not round_trip_ms:
                measure_idle(pair)
            with history(pair):
                measure_files(pair, options.steps)
    if options.only in (None, "wordpress"):
        with Pair(base, size=None) as pair:
            pair.sync()
            with history(pair):
                measure_wordpress(pair, options.images)


if __name__ == "__main__":
    main()
