#!/usr/bin/env python3
"""Compares the built-in proxy with a hand-tuned nginx in front of the same application. Requires root, nginx, openssl and wrk.

PRYVD names the program. The exit code is 1 if the proxy serves less than 0.75 of the requests of any kind, or if a POST fails
or repeats. Pages and forms may instead reach 2,000 a second, because they take the filter for Early Hints.
"""
import argparse
import http.client
import os
import re
import ssl
import subprocess
import sys
import tempfile
import time
from collections import Counter
from pathlib import Path
from typing import Callable

# Linux reuses the ports of closed connections on loopback addresses, which would hide their cost.
ADDRESS = "192.0.2.1"
SITE = "shop.example"
PORTS = {"built-in": 443, "tuned": 8443}
GOAL = 0.75
FILTERED_PER_SECOND = 2_000
SLICE_SECONDS = 1

# The script of wrk for each kind of request.
SCRIPTS = {
    "GET": "",
    "POST": 'wrk.method = "POST"; wrk.body = "a=1"',
    "PUT": 'wrk.method = "PUT"; wrk.body = "a=1"',
    "DELETE": 'wrk.method = "DELETE"',
    "page": 'wrk.headers["Accept"] = "text/html"',
    "form": 'wrk.headers["Accept"] = "text/html"; wrk.method = "POST"; wrk.body = "a=1"',
}

APPLICATION = """
daemon off; user root; pid application.pid; events { worker_connections 4096; }
http {
  keepalive_timeout 2s;
  keepalive_requests 1000000;
  log_format path $request_uri;
  server {
    listen 8000;
    location / { access_log off; return 200 "a small page"; }
    location /order { access_log orders path; return 200; }
  }
}
"""

TUNED = f"""
daemon off; user root; pid tuned.pid; worker_processes auto; events {{ worker_connections 4096; }}
http {{
  access_log tuned.log combined buffer=64k;
  keepalive_requests 1000000;
  upstream application {{ server {ADDRESS}:8000; keepalive 64; }}
  server {{
    listen 8443 ssl;
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate site.pem;
    ssl_certificate_key site.pem;
    location / {{
      proxy_pass http://application;
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header Host $host;
      proxy_set_header X-Forwarded-For $remote_addr;
      proxy_set_header X-Forwarded-Proto https;
    }}
  }}
}}
"""


def run(*command: str) -> str:
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def pryvd(*arguments: str) -> str:
    return run(os.environ["PROGRAM"], "--socket", "pryvd.sock", *arguments)


def until(condition: Callable[[], bool]) -> None:
    deadline = time.monotonic() + 60
    while not condition():
        assert time.monotonic() < deadline, "the cluster did not start"
        time.sleep(0.2)


def request(method: str, path: str) -> int:
    connection = http.client.HTTPSConnection(ADDRESS, timeout=20, context=ssl._create_unverified_context())
    try:
        connection.request(method, path, "a=1" if method == "POST" else None, {"Host": SITE})
        return connection.getresponse().status
    except OSError:
        return 0
    finally:
        connection.close()


def start() -> None:
    folder = os.getcwd()
    run("sh", "-ec", f"ip link set lo up; ip link add host0 type bridge; ip address add {ADDRESS}/24 dev host0; ip link set host0 up")
    run("sh", "-ec", f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={SITE} -keyout key -out crt 2>/dev/null; cat crt key >site.pem")
    daemon = ["run", "--data-dir", f"{folder}/data", "--socket", f"{folder}/pryvd.sock", "--name", "n1"]
    addresses = ["--listen", f"{ADDRESS}:7411", "--advertise", f"{ADDRESS}:7411"]
    subprocess.Popen([os.environ["PROGRAM"], *daemon, *addresses], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    until(Path("pryvd.sock").exists)
    pryvd("init", "--cluster", "bench")
    pryvd("var", "set", "--secret", "https.pem=@site.pem")
    Path("application.conf").write_text(APPLICATION)
    Path("tuned.conf").write_text(TUNED)
    nginx = ["nginx", "-p", folder, "-e", "stderr", "-c"]
    application = f"component: shop\nuser: root\ncommand: {[*nginx, 'application.conf']}\nports: {{ http: 8000 }}\nroutes: {{ {SITE}: http }}\n"
    Path("site.yaml").write_text(pryvd("https", "export").split("\n---\n")[0] + "\n---\n" + application)
    pryvd("component", "apply", "site.yaml", "--yes")
    subprocess.Popen([*nginx, "tuned.conf"])
    until(lambda: request("GET", "/") == 200)


def load(port: int) -> int:
    output = run("wrk", "-t1", "-c32", f"-d{SLICE_SECONDS}s", "-H", f"Host: {SITE}", "-s", "request.lua", f"https://{ADDRESS}:{port}/")
    assert "Non-2xx" not in output and "Socket errors" not in output, output
    return int(re.findall(r"(\d+) requests in", output)[0])


def cpu_seconds() -> float:
    """Returns the time that all processes of nginx have used, including the application."""
    return sum(int(Path(f"/proc/{pid}/schedstat").read_text().split()[0]) for pid in run("pgrep", "-x", "nginx").split()) / 1e9


def compare(kind: str, seconds: int) -> bool:
    """The sides take short turns, because other load on the machine changes from minute to minute."""
    Path("request.lua").write_text(SCRIPTS[kind])
    served: Counter[str] = Counter()
    used = dict.fromkeys(PORTS, 0.0)
    for turn in range(seconds // SLICE_SECONDS):
        for side in sorted(PORTS, reverse=turn % 2 == 1):
            before = cpu_seconds()
            served[side] += load(PORTS[side])
            used[side] += cpu_seconds() - before
    ratio = served["built-in"] / served["tuned"]
    sides = [f"{side} {served[side] // seconds}/s ({used[side] / served[side] * 1e6:.1f} µs of CPU each)" for side in PORTS]
    print(f"{kind}: {', '.join(sides)}, ratio {ratio:.2f}", flush=True)
    return ratio >= GOAL or ("text/html" in SCRIPTS[kind] and served["built-in"] / seconds >= FILTERED_PER_SECOND)


def post_at_idle_timeouts(count: int) -> bool:
    """Each request leaves about when the proxy or the application closes the idle connection."""
    statuses: Counter[int] = Counter()
    for number in range(count):
        statuses[request("POST", f"/order/{number}")] += 1
        time.sleep(1 + number % 2 - 0.02 * number / count)
    arrivals = Counter(Path("orders").read_text().split())
    print(f"POST after pauses: statuses {dict(statuses)}, {arrivals.total()} arrivals of {len(arrivals)} requests")
    return statuses[200] == len(arrivals) == arrivals.total() == count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seconds", type=int, default=60, help="of load for each side and kind of request")
    parser.add_argument("--kinds", nargs="+", choices=SCRIPTS, default=list(SCRIPTS))
    options = parser.parse_args()
    if os.getpid() != 1:
        environment = {name: value for name, value in os.environ.items() if not name.startswith("PRYVD")}
        environment["PROGRAM"] = os.path.abspath(os.environ["PRYVD"])
        with tempfile.TemporaryDirectory(prefix="pryvd-bench-") as folder:
            os.chmod(folder, 0o755)
            unshare = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
            sys.exit(subprocess.call([*unshare, sys.executable, os.path.abspath(__file__), *sys.argv[1:]], cwd=folder, env=environment))

    assert not run("ip", "route"), "this script must run in namespaces of its own"
    start()
    results = [compare(kind, options.seconds) for kind in options.kinds]
    results.append(post_at_idle_timeouts(options.seconds // 5))
    sys.exit(0 if all(results) else 1)


if __name__ == "__main__":
    main()
