"""Measures standby rounds between two nodes whose homes are on loop devices. Requires root. See ../DESIGN.md."""
import argparse, contextlib, dataclasses, glob, json, math, os, queue, re, resource, shutil, signal, socket, subprocess, sys
import tempfile, threading, time

BLOCK = 8192
ROW_BYTES, MEGABYTES_PER_SCALE = 1400, 166
PEER_PORT, LINK_PORT = 7411, 7511
LINK_BYTES_PER_SECOND, LINK_ONE_WAY_SECONDS = 50e6 / 8, 0.01
FAILED_AFTER_SECONDS = 15
STARTED = time.monotonic()
POSTGRES = max(glob.glob("/usr/lib/postgresql/*/bin"), default="")
AS_POSTGRES = "setpriv --reuid postgres --regid postgres --clear-groups"
CONNECTION = "-h /mnt/run -U postgres"
HOST_DISK = "host"
MOUNT_OPTIONS = {"btrfs": "noatime,nodatacow,user_subvol_rm_allowed", "xfs": "noatime", "ext4": "noatime"}


def parse_options():
    def names(text):
        return text.split(",")

    parser = argparse.ArgumentParser("standby", description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    add = parser.add_argument
    add("--pryvd", default="out/publish/pryvd", type=os.path.abspath, help="the program to measure")
    add("--dir", default="out/bench", type=os.path.abspath, help="where the disk images are kept; needs 40 GB by default")
    add("--only", default="postgres,files,scrub,undo,idle,mariadb,continuous", type=names, help="the workloads")
    add("--file-systems", default="btrfs,xfs,ext4", type=names, help="the file systems; SOURCE:STANDBY is a mixed pair")
    add("--gigabytes", type=float, help="the size of the database; if not given, 5 for MariaDB, 3 on ext4 and 10 elsewhere")
    add("--rate", default=200, type=int, help="transactions per second")
    add("--files", type=int, help="the number of files; if not given, 100,000 beside MariaDB and 300,000 alone")
    add("--interval", default=60, type=int, help="seconds between rounds")
    add("--rounds", default=5, type=int, help="measured rounds")
    add("--slow-rounds", default=1, type=int, help="rounds of the database on a link with 20 ms and 50 Mbit/s")
    add("--moves", default=20, type=int, help="moves of MariaDB")
    add("--minutes", default=30, type=float, help="how long the workload 'continuous' runs with its standby")
    add("--hold-ms", default=10_000, type=int, help="the pause limit; a high one shows how long a pause has to be")
    add("--preload", action="store_true", help="save time: copy the data locally, so that the first copy only compares it")
    add("--case", nargs=3, help=argparse.SUPPRESS)
    return parser.parse_args()


def run(command, **more):
    done = subprocess.run(command, shell=isinstance(command, str), capture_output=True, text=True, **more)
    if done.returncode:
        raise RuntimeError(f"{command} exited with code {done.returncode}: {done.stdout}{done.stderr}")
    return done.stdout.strip()


def report(text):
    minutes, seconds = divmod(int(time.monotonic() - STARTED), 60)
    print(f"{minutes:3}:{seconds:02}  {text}")


def read(path):
    try:
        with open(path, errors="replace") as file:
            return file.read()
    except OSError:
        return ""


def until(what, condition, seconds=120):
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            raise RuntimeError(f"timed out after {seconds} s waiting until: {what}")
        time.sleep(0.2)


def in_background(action, *arguments):
    threading.Thread(target=action, args=arguments, daemon=True).start()


class Link:
    """A proxy between the nodes that counts bytes. While is_slow is set, it delays them and limits their rate."""

    def __init__(self, hosts):
        self.is_slow, self.bytes, self.free_at, self.lock = False, 0, 0, threading.Lock()
        for host in hosts:
            in_background(self.accept, socket.create_server((host, LINK_PORT)), host)

    def accept(self, server, host):
        while True:
            near, _ = server.accept()
            with contextlib.suppress(ConnectionRefusedError):
                far = socket.create_connection((host, PEER_PORT))
                for source, target in (near, far), (far, near):
                    target.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
                    in_background(self.forward, source, target)

    def forward(self, source, target):
        in_flight = queue.Queue(8)
        in_background(self.deliver, in_flight, target)
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 15 if self.is_slow else 1 << 20):
                with self.lock:
                    self.bytes += len(data)
                    if self.is_slow:
                        self.free_at = max(self.free_at, time.monotonic()) + len(data) / LINK_BYTES_PER_SECOND
                    arrival = self.free_at + LINK_ONE_WAY_SECONDS
                in_flight.put((arrival, data))
        in_flight.put(None)

    @staticmethod
    def deliver(in_flight, target):
        with contextlib.suppress(OSError):
            for arrival, data in iter(in_flight.get, None):
                if (delay := arrival - time.monotonic()) > 0:
                    time.sleep(delay)
                target.sendall(data)
            target.shutdown(socket.SHUT_WR)


class Node:
    def __init__(self, number, file_system, gigabytes):
        self.name, self.host, self.data = f"n{number}", f"127.0.0.{number}", f"/mnt/n{number}"
        run(f"mkdir -m 711 {self.data} {self.data}/homes")
        if file_system != HOST_DISK:
            self.mount_homes(file_system, gigabytes)
        settings = f"--data-dir {self.data} --listen {self.host}:{PEER_PORT} --advertise {self.host}:{LINK_PORT}"
        with open(f"{self.data}.log", "w") as log:
            command = self.command("run", "--config", "/dev/null", "--name", self.name, *settings.split())
            self.daemon = subprocess.Popen(command, stdout=log, stderr=log)
        until(f"{self.name} has started", lambda: os.path.exists(f"{self.data}.sock") or self.daemon.poll() is not None)
        assert self.daemon.poll() is None, f"the daemon of {self.name} has exited"

    def mount_homes(self, file_system: str, gigabytes: float) -> None:
        run(f"truncate -s {int(gigabytes * 1e9)} {self.data}.img")
        run(f"mkfs.{file_system} -q {'-i 8192' if file_system == 'ext4' else ''} {self.data}.img")
        # With direct I/O the data is cached once, as on a real disk. A detached device goes away with its mount.
        device = run(f"losetup --find --show --direct-io=on {self.data}.img")
        try:
            run(f"mount -o {MOUNT_OPTIONS[file_system]} {device} {self.data}/homes && chmod 711 {self.data}/homes")
        finally:
            run(f"losetup --detach {device}")

    def command(self, *arguments):
        return [options.pryvd, *arguments, "--socket", f"{self.data}.sock"]

    def cli(self, *arguments, **more):
        return run(self.command(*arguments, "--timeout", "120s"), **more)


class Database:
    """PostgreSQL with its default settings under pgbench. Each transaction updates a random row of the large table."""

    user = "postgres"
    command = f"exec {POSTGRES}/postgres -D db -k /mnt/run -c listen_addresses="

    def __init__(self, file_system):
        self.gigabytes = options.gigabytes or (3 if file_system == "ext4" else 10)
        self.title = f"PostgreSQL, {self.gigabytes:g} GB, {options.rate} transactions/s"
        self.slow_rounds = options.slow_rounds

    def fill(self, home):
        run(f"{AS_POSTGRES} {POSTGRES}/initdb -N -A trust -D {home}/db")
        with self.server(f"{home}/db", "-c wal_level=minimal -c max_wal_senders=0"):
            scale = math.ceil(self.gigabytes * 1000 / MEGABYTES_PER_SCALE)
            initialize = f"{POSTGRES}/pgbench {CONNECTION} -p 5433 -q -i -s {scale}"
            run(f"{initialize} -I dt postgres")
            # Wide rows fill the table ten times faster than pgbench's own, and an update changes as many blocks.
            self.sql(f"alter table pgbench_accounts alter filler type char({ROW_BYTES})")
            run(f"{initialize} -I gp postgres")
            self.sql("analyze")

    @staticmethod
    @contextlib.contextmanager
    def server(folder, settings=""):
        control = f"{AS_POSTGRES} {POSTGRES}/pg_ctl -s -t 600 -D {folder}"
        run(f"{control} -l /mnt/run/log -o '-p 5433 -k /mnt/run -c listen_addresses= -c fsync=off {settings}' start")
        yield
        run(f"{control} stop")

    @staticmethod
    def sql(query):
        return run([f"{POSTGRES}/psql", *CONNECTION.split(), "-p", "5433", "-XAtc", query])

    def start_load(self):
        until("PostgreSQL answers", lambda: subprocess.call(f"{POSTGRES}/pg_isready -q {CONNECTION}", shell=True) == 0)
        load = f"{CONNECTION} -n -c 4 -R {options.rate} -T 100000 -l --log-prefix /mnt/run/client"
        self.client = subprocess.Popen([f"{POSTGRES}/pgbench", *load.split(), "postgres"], stdout=subprocess.DEVNULL)

    def stop_load(self):
        self.client.kill()

    def transactions(self):
        """Returns the end time and the duration of each transaction, without the time that it waited for a connection."""
        assert self.client.poll() is None, "pgbench has failed"
        rows = [line.split() for path in glob.glob("/mnt/run/client.*") for line in read(path).splitlines()[:-1]]
        return [(int(row[4]) + int(row[5]) / 1e6, (int(row[2]) - int(row[6])) / 1e6) for row in rows]

    def verify(self, tree):
        os.mkdir("/mnt/opened")
        run(f"mount --bind {tree}/db /mnt/opened && rm /mnt/opened/postmaster.pid")
        with self.server("/mnt/opened"):
            count, *sums = self.sql(
                "select count(*), sum(delta), (select sum(bbalance) from pgbench_branches), "
                "(select sum(abalance) from pgbench_accounts where aid = any(array(select aid from pgbench_history))) "
                "from pgbench_history"
            ).split("|")
        assert int(count) > 0 and len(set(sums)) == 1, f"the balances of the standby differ: {sums}"
        return f"the standby opens with {count} transactions, and its balances agree"


class Files:
    """Files of 1 KB in folders of 1,000, and three new ones per second."""

    user = "root"
    command = "n=0; while sleep 0.33; do n=$((n + 1)); echo $n >new/$n; done"
    slow_rounds = 0

    def __init__(self, _):
        options.files = options.files or 300_000
        self.gigabytes = options.files * 10e3 / 1e9
        self.title = f"{options.files:,} files, 3 new ones per second"

    def fill(self, home):
        os.mkdir(f"{home}/new")
        for number in range(options.files):
            if number % 1000 == 0:
                os.makedirs(folder := f"{home}/old/{number // 1000}")
            with open(f"{folder}/{number}", "wb", buffering=0) as file:
                file.write(os.urandom(1000))

    def start_load(self):
        pass

    def stop_load(self):
        pass

    def transactions(self):
        return []

    def verify(self, tree):
        old, new = (sum(len(names) for _, _, names in os.walk(f"{tree}/{folder}")) for folder in ("old", "new"))
        assert old == options.files and new == max(map(int, os.listdir(f"{tree}/new"))), "the standby lacks files"
        return f"the standby has all {old + new:,} files"


@dataclasses.dataclass
class Round:
    began: float
    ended: float
    sent: int
    is_complete: bool


@dataclasses.dataclass
class Sample:
    """The state of both nodes at one time. The CPU seconds are those of all pryvd processes with their exited children."""

    time: float
    sent: int
    cpu: float = 0
    is_transferring: bool = False
    is_copying_locally: bool = False


def take_sample(link):
    time.sleep(0.1)
    sample = Sample(time.time(), link.bytes)
    for folder in glob.glob("/proc/[0-9]*"):
        command, fields = read(f"{folder}/cmdline").split("\0"), read(f"{folder}/stat").rpartition(")")[2].split()
        sample.is_transferring |= "snapshot-work" in command
        sample.is_copying_locally |= command[0] == "/bin/cp"
        with contextlib.suppress(OSError):
            if os.path.samefile(f"{folder}/exe", options.pryvd):
                sample.cpu += sum(map(int, fields[11:15])) / os.sysconf("SC_CLK_TCK")
    return sample


def measure_round(name, work, source, marker, link):
    """A round lasts from the start of its first process until its history snapshot is made."""
    def pauses():
        return [int(ms) / 1000 for ms in re.findall(r"were paused for (\d+) ms", read(f"{source.data}/guard/guard.log"))]

    previous, earlier_pauses, deadline = read(marker), len(pauses()), time.time() + options.interval + 120
    first = now = take_sample(link)
    while not now.is_transferring:
        assert time.time() < deadline, "no round has started"
        first, now = now, take_sample(link)

    active = now
    while read(marker) == previous and now.time - active.time < FAILED_AFTER_SECONDS:
        now = take_sample(link)
        if now.is_transferring:
            active = now
    is_complete = read(marker) != previous
    complete = active = last = now

    # A late round is followed by the next one at once.
    while last.time - active.time < 1 and not (now := take_sample(link)).is_transferring:
        last = now
        if now.is_copying_locally:
            active = now

    result = Round(first.time, active.time, last.sent - first.sent, is_complete)
    figures = [f"{'complete' if is_complete else 'FAILED'} after {complete.time - first.time:.1f} s"]
    if active is not complete:
        figures.append(f"history {active.time - complete.time:.1f} s")
    if previous and is_complete:
        gap = (json.loads(read(marker))["MomentMs"] - json.loads(previous)["MomentMs"]) / 1000
        figures.append(f"{gap:.0f} s newer than the previous standby")
    figures.append(f"pause {max(pauses()[earlier_pauses:], default=0):.2f} s")
    if waits := [took for end, took in work.transactions() if end >= first.time]:
        figures.append(f"longest transaction {max(waits):.2f} s")
    figures += [f"{result.sent / 1e6:,.1f} MB sent", f"{last.cpu - first.cpu:.1f} CPU seconds"]
    report(f"{name}: {', '.join(figures)}, load average {os.getloadavg()[0]:.1f}")
    return result


def changed_bytes(old, new):
    """Compares two trees block by block. A block of a renamed file, such as a recycled WAL segment, has not changed."""
    def pieces(path, size):
        with open(path, "rb", buffering=0) as file:
            yield from iter(lambda: file.read(size), b"")

    total = 0
    for folder, _, names in os.walk(new):
        before = old + folder[len(new):]
        old_names = set(next(os.walk(before), (0, 0, []))[2])
        renamed = {hash(block) for name in old_names - set(names) for block in pieces(f"{before}/{name}", BLOCK)}
        for name in names:
            old_pieces = pieces(f"{before}/{name}", 32 * BLOCK) if name in old_names else iter(())
            for piece in pieces(f"{folder}/{name}", 32 * BLOCK):
                if piece != (old_piece := next(old_pieces, b"")):
                    for start in range(0, len(piece), BLOCK):
                        block = piece[start:start + BLOCK]
                        if block != old_piece[start:start + BLOCK] and any(block) and hash(block) not in renamed:
                            total += len(block)
    return total


def btrfs_send_seconds(old, new):
    """Returns the CPU time in which the tools of Btrfs pass the same changes through a pipe, without network or encryption."""
    def used():
        return sum(resource.getrusage(resource.RUSAGE_CHILDREN)[:2])

    def send(arguments):
        run(["bash", "-o", "pipefail", "-c", f"btrfs -q send {arguments} | btrfs -q receive received"], cwd=folder)

    folder = f"{os.path.dirname(old)}/peer"
    os.makedirs(f"{folder}/received")
    run(f"btrfs subvolume snapshot -r {old} old && btrfs subvolume snapshot -r {new} new", cwd=folder)
    send("old")
    before = used()
    send("-p old new")
    return used() - before


def preload(home, tree, file_system):
    os.makedirs(os.path.dirname(tree))
    run(f"{'btrfs subvolume create' if file_system == 'btrfs' else 'mkdir'} {tree}")
    run(f"cp -a {home}/. {tree} && sync -f {tree}")
    report("the standby's node has a local copy")


def enter(folder: str) -> None:
    assert os.getpid() == 1 and not run("ip route"), "a case must run in namespaces of its own"
    # The paths are short enough for sockets, and the user postgres can reach them wherever --dir is.
    run(["mount", "--bind", folder, "/mnt"])
    run("mkdir -m 777 /mnt/run && ip link set lo up")
    os.chdir("/mnt")


def measure_case(workload: str, file_systems: str, folder: str) -> None:
    enter(folder)
    first, _, second = file_systems.partition(":")
    work = {"postgres": Database, "files": Files}[workload](first)
    print(f"{file_systems}: {work.title}, a round every {options.interval} s")
    link = Link(["127.0.0.1", "127.0.0.2"])
    size = work.gigabytes * 2.5 + 4 + (options.rounds + work.slow_rounds) * 0.5
    source, standby = Node(1, first, size), Node(2, second or first, size)
    source.cli("init", "--cluster", "bench")
    source.cli("var", "set", f"pryvd.hold_ms={options.hold_ms}", "pryvd.dead_timeout_ms=30000")
    script = f"until [ -e filled ]; do sleep 0.2; done; {work.command}"
    component = {"component": "data", "user": work.user, "command": ["sh", "-c", script], "standby": f"{options.interval}s"}
    source.cli("component", "apply", "-", "--yes", input=json.dumps(component))
    home, copies = f"{source.data}/homes/data/0", f"{standby.data}/homes/data/0.standby"
    work.fill(home)
    report(f"the home has {int(run(f'du -sk {home}').split()[0]) * 1024 / 1e9:.1f} GB")
    if options.preload:
        preload(home, f"{copies}/a", second or first)
    run(f"sync -f {home} && touch {home}/filled")
    work.start_load()
    token = json.loads(source.cli("token", "create", "-o", "json"))["token"]
    standby.cli("join", f"{source.host}:{LINK_PORT}", "--token-file", "-", input=token)

    rounds = []
    for name in ["first copy", "second copy", *["slow link"] * work.slow_rounds, *["round"] * options.rounds]:
        link.is_slow = name == "slow link"
        rounds.append(measure_round(name, work, source, f"{copies}/whole", link))
    standby.daemon.kill()
    transactions = work.transactions()
    work.stop_load()
    if transactions:
        waits = [took for end, took in transactions if not any(item.began <= end <= item.ended + 1 for item in rounds)]
        report(f"longest transaction between rounds: {max(waits, default=0):.2f} s; "
               f"{len(transactions) / (transactions[-1][0] - transactions[0][0]):.0f} transactions/s in all")
    assert all(item.is_complete for item in rounds), "a round has failed"
    tree = json.loads(read(f"{copies}/whole"))["Tree"]
    if transactions:
        old, new = f"{copies}/{'b' if tree == 'a' else 'a'}", f"{copies}/{tree}"
        if (second or first) == "btrfs":
            report(f"last round with btrfs send and receive: {btrfs_send_seconds(old, new):.1f} CPU seconds")
        changed = changed_bytes(old, new)
        report(f"last round: {changed / 1e6:,.1f} MB of changed blocks; sent / changed = {rounds[-1].sent / changed:.2f}")
    report(work.verify(f"{copies}/{tree}"))


def main():
    if os.geteuid() != 0 or not all(map(shutil.which, ("mkfs.btrfs", "mkfs.xfs", f"{POSTGRES}/pgbench"))):
        sys.exit("This benchmark requires root and the programs that 'make needs' installs.")
    os.makedirs(options.dir, exist_ok=True)
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PRYVD_", "PG"))}
    isolated = "unshare --net --mount --pid --fork --kill-child --mount-proc".split()
    failures = 0
    for workload in options.only:
        for file_systems in [HOST_DISK] if workload == "continuous" else options.file_systems:
            with tempfile.TemporaryDirectory(dir=options.dir, prefix="standby-") as folder:
                os.chmod(folder, 0o755)
                name = {"postgres": "standby", "files": "standby", "continuous": "continuous"}.get(workload, "upkeep")
                script = f"{os.path.dirname(__file__)}/{name}.py"
                case = [*isolated, sys.executable, "-uB", script, *sys.argv[1:], "--case", workload, file_systems, folder]
                if subprocess.run(case, env=environment).returncode:
                    failures += 1
                    for log in sorted(glob.glob(f"{folder}/n?.log")):
                        print(f"{os.path.basename(log)}:", *read(log).splitlines()[-15:], sep="\n", flush=True)
    sys.exit(1 if failures else 0)


options = parse_options()
if __name__ == "__main__":
    if options.case:
        measure_case(*options.case)
    else:
        main()
