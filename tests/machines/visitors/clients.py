"""Visitors who know nothing of the cluster: curl, Firefox and Chromium with their default settings. All times are in seconds."""

import contextlib
import dataclasses
import os
import pathlib
import re
import signal
import subprocess
import tempfile
import threading
import time
from collections.abc import Iterator

import lab
from laptop import Laptop
from story.provider import HOST_NAME

COMPUTER = 9
MAX_VISIT = 5
CURL_INTERVAL = 0.5
BROWSERS = ("firefox-esr", "chromium")

# The page reports its own visit, without the time in which the browser starts. It then asks the database again every second.
PAGE = """<script>
const report = (start, isOk) => console.log(`visit ${start / 1000} ${(Date.now() - start) / 1000} ${isOk} end`);
const [navigation] = performance.getEntriesByType('navigation');
report(Date.now() - (navigation.responseStart - navigation.fetchStart), true);
setInterval(() => {
  const start = Date.now();
  fetch(`/page?${start}`, { signal: AbortSignal.timeout(5000) }).then(answer => report(start, answer.ok), () => report(start, false));
}, 1000);
</script>"""

PAGE_HANDLER = f'''    def do_GET(self) -> None:
        if self.path.startswith("/page"):
            try:
                query("select 1")
                queue.ping()
            except (psycopg2.Error, redis.RedisError):
                return self.send_error(500)
            page = {PAGE.encode()!r}
            self.send_response(200)
            self.send_header("Content-Type", "text/html")
            self.send_header("Content-Length", str(len(page)))
            self.end_headers()
            self.wfile.write(page)
            return
'''


@dataclasses.dataclass(frozen=True)
class Visit:
    start: float
    seconds: float
    # Empty if the shop answered.
    error: str
    # Whether the client tried an address that did not accept its connection.
    met_dead_address: bool = False

    @property
    def is_good(self) -> bool:
        return not self.error and self.seconds <= MAX_VISIT


def add_computer(site: lab.Lab, laptop: Laptop) -> None:
    """The visitors get a network namespace of their own. In that of the switch, a browser would see a machine's link go down.
    As on the Internet, packets to a dead machine vanish, instead of failing for lack of an ARP reply."""
    subprocess.run(["bash", lab.NET, "host", site.prefix, str(COMPUTER)], check=True)
    # A bridge otherwise takes the lowest MAC address of its ports, so a booting machine could cut the resolver off.
    laptop.run("ip", "link", "set", "br0", "address", "02:77:00:00:00:64")
    (laptop.home / "visitor").symlink_to(f"/run/netns/{site.prefix}-{COMPUTER}")
    for machine in site.machines:
        laptop.run(*on_computer(laptop), "ip", "neighbour", "replace", machine.address, "lladdr", f"02:77:00:00:00:{machine.number:02x}", "dev", "host0")


def on_computer(laptop: Laptop) -> tuple[str, str]:
    return "nsenter", f"--net={laptop.home}/visitor"


def add_page(project: pathlib.Path) -> None:
    """Gives the shop a page that needs both PostgreSQL and Redis."""
    web = project / "app/web.py"
    web.write_text(web.read_text().replace("    def do_GET(self) -> None:\n", PAGE_HANDLER))


def curl(laptop: Laptop) -> Visit:
    start = time.time()
    # With a time limit of its own, curl would divide that among the addresses, and so skip a dead one.
    command = ["curl", "-fsSv", "-o", "/dev/null", "-w", "took %{time_total}\n", "--cacert", laptop.home / "root.pem", f"https://{HOST_NAME}/page"]
    process = laptop.start(*on_computer(laptop), "timeout", MAX_VISIT + 1, *command)
    output = process.communicate()[0]
    tried = re.findall(r"Trying (\S+):443", output)
    error = " ".join([f"exit code {process.returncode}", *tried, *re.findall(r"^curl: .*", output, re.M)]) if process.returncode else ""
    took = re.search(r"^took (\S+)", output, re.M)
    return Visit(start, float(took[1]) if took else time.time() - start, error, len(tried) > output.count("Connected to"))


@contextlib.contextmanager
def curling(laptop: Laptop) -> Iterator[list[Visit]]:
    """Starts a new curl twice a second. The list is complete when the block has ended."""
    visits: list[Visit] = []
    threads: list[threading.Thread] = []
    stop = threading.Event()

    def keep_visiting() -> None:
        while not stop.wait(CURL_INTERVAL):
            threads.append(threading.Thread(target=lambda: visits.append(curl(laptop))))
            threads[-1].start()

    starter = threading.Thread(target=keep_visiting)
    starter.start()
    try:
        yield visits
    finally:
        stop.set()
        starter.join()
        for thread in threads:
            thread.join()


class Tab:
    """A newly started browser that has opened the page."""

    def __init__(self, laptop: Laptop, browser: str) -> None:
        self._laptop, self._browser = laptop, browser
        home = pathlib.Path(tempfile.mkdtemp(dir=laptop.home))
        profile = home / ".pki/nssdb"
        profile.mkdir(parents=True)
        laptop.run("certutil", "-N", "--empty-password", "-d", f"sql:{profile}")
        laptop.run("certutil", "-A", "-n", "authority", "-t", "C,,", "-i", laptop.home / "root.pem", "-d", f"sql:{profile}")
        if browser == "chromium":
            options = ["--no-sandbox", "--disable-gpu", "--enable-logging=stderr", "--remote-debugging-port=0", f"--user-data-dir={home}/chromium"]
        else:
            (profile / "user.js").write_text('user_pref("devtools.console.stdout.content", true);\n')
            options = ["--profile", str(profile)]
        self._log = home / "console.log"
        with open(self._log, "w") as log:
            command = ["env", f"HOME={home}", browser, "--headless", *options, f"https://{HOST_NAME}/page"]
            self._process = laptop.start(*on_computer(laptop), *command, stdout=log)

    def visits(self) -> list[Visit]:
        """The first visit is the loading of the page."""
        reports = re.findall(r"visit ([\d.]+) ([\d.]+) (true|false) end", self._log.read_text(errors="replace"))
        return [Visit(float(start), float(seconds), "" if is_ok == "true" else "failed") for start, seconds, is_ok in reports]

    def first_visit(self) -> Visit:
        return lab.until(f"{self._browser} has loaded the page", self.visits, patience=120, pace=0.2)[0]

    def address(self) -> str:
        """Returns the address of the machine to which the browser is connected."""
        sockets = self._laptop.run(*on_computer(self._laptop), "ss", "-Htnp", "state", "established", "dport", "443").splitlines()
        address, = {re.findall(r"(\S+):443\b", line)[0] for line in sockets if re.search("firefox|chromium|Socket", line)}
        return address

    def close(self) -> None:
        os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
