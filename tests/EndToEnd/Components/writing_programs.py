"""Runs common databases and programs under continuous writes, and checks copies of their data.

  writing_programs.py write KIND FOLDER    writes until killed and records acknowledged writes in FOLDER/acked. A further argument names a file that also records them, as TIME_MS NUMBER;
                                           the program then resumes from the last number after a restart
  writing_programs.py check KIND FOLDER    opens a copy; exits with code 1 if the copy is corrupt or lacks a write that it records as acknowledged
  writing_programs.py check-flushed KIND FOLDER
                                           the same for a copy that is like a disk after a power failure. FOLDER/acked is never flushed, so it may be behind the database
"""
import contextlib, glob, mailbox, mmap, os, random, re, shutil, socket, sqlite3, subprocess, sys, tempfile, time


class Sqlite:
    journal = None

    def __init__(self, folder):
        self.database = sqlite3.connect(f"{folder}/data.db", isolation_level=None, timeout=60)

    def begin(self):
        self.database.execute(f"pragma journal_mode={self.journal}")
        self.database.execute("create table if not exists rows (n integer primary key, filling blob)")

    def put(self, n):
        self.database.execute("begin")
        self.database.execute("replace into rows values (?, randomblob(3000))", (n,))
        self.database.execute("update rows set filling = randomblob(3000) where n in (?, ?)", (random.randint(1, n), random.randint(1, n)))
        self.database.execute("commit")

    def numbers(self):
        assert self.database.execute("pragma integrity_check").fetchone() == ("ok",), "the file is damaged"
        return {n for n, in self.database.execute("select n from rows")}


class SqliteDelete(Sqlite):
    journal = "delete"


class SqliteWal(Sqlite):
    journal = "wal"


class Lmdb:
    def __init__(self, folder):
        import lmdb
        self.database = lmdb.open(f"{folder}/lmdb", map_size=1 << 30, writemap=True, sync=False)

    def begin(self):
        pass

    def put(self, n):
        with self.database.begin(write=True) as change:
            change.put(b"%d" % n, os.urandom(3000))
            change.put(b"%d" % random.randint(1, n), os.urandom(3000))

    def numbers(self):
        with self.database.begin() as look:
            return {int(key) for key, value in look.cursor() if len(value) == 3000}


class Leveldb:
    def __init__(self, folder):
        import plyvel
        # The small buffer makes it compact its files all the time.
        self.database = plyvel.DB(f"{folder}/leveldb", create_if_missing=True, paranoid_checks=True, write_buffer_size=1 << 18)

    def begin(self):
        pass

    def put(self, n):
        with self.database.write_batch() as change:
            change.put(b"%d" % n, os.urandom(3000))
            change.put(b"%d" % random.randint(1, n), os.urandom(3000))

    def numbers(self):
        return {int(key) for key, value in self.database.iterator(verify_checksums=True) if len(value) == 3000}


class Maildir:
    """Each message is linked from tmp/ into new/, and is later moved to cur/."""

    def __init__(self, folder):
        self.folder = f"{folder}/mail"
        self.box = mailbox.Maildir(self.folder)

    def begin(self):
        pass

    def put(self, n):
        key = self.box.add(f"Subject: {n}\n\n{os.urandom(1500).hex()}\n")
        if n % 2:
            os.rename(f"{self.folder}/new/{key}", f"{self.folder}/cur/{key}:2,S")

    def numbers(self):
        return {int(message["Subject"]) for message in self.box if len(message.get_payload()) == 3001}


class Mapped:
    """Sets one byte for each number through a memory mapping that is never flushed, so that the file's times rarely change."""

    SIZE, STRIDE = 8 << 20, 4099

    def __init__(self, folder):
        file = os.open(f"{folder}/mapped", os.O_RDWR | os.O_CREAT)
        if not os.fstat(file).st_size:
            os.write(file, b"." * self.SIZE)
        self.memory = mmap.mmap(file, self.SIZE)

    def begin(self):
        pass

    def put(self, n):
        self.memory[n * self.STRIDE % self.SIZE] = ord("x")

    def numbers(self):
        return {found.start() * pow(self.STRIDE, -1, self.SIZE) % self.SIZE for found in re.finditer(b"x", self.memory)}


class Git:
    def __init__(self, folder):
        self.folder = f"{folder}/repository"

    def run(self, *command):
        return subprocess.run(["git", "-c", "safe.directory=*", "-c", "user.name=a", "-c", "user.email=a@b", "-C", self.folder, *command], check=True, capture_output=True, text=True).stdout

    def begin(self):
        os.makedirs(self.folder, exist_ok=True)
        self.run("init", "-q")

    def put(self, n):
        with open(f"{self.folder}/file-{n % 50}", "wb") as file:
            file.write(os.urandom(3000))
        self.run("add", "-A")
        self.run("commit", "-qm", f"{n}")

    def numbers(self):
        self.run("fsck", "--strict")
        return {int(line) for line in self.run("log", "--format=%s").split()}


class Server:
    """A server that listens on a socket. It runs in its own session, as daemons do."""

    def __init__(self, folder):
        self.folder, self.place = f"{folder}/server", tempfile.mkdtemp()
        os.chmod(self.place, 0o777)
        self.make()
        self.process = subprocess.Popen(self.command(), start_new_session=True, stdout=subprocess.DEVNULL, stderr=open(f"{self.place}/log", "wb"), **self.user())
        for _ in range(600):
            with contextlib.suppress(OSError, ValueError, subprocess.CalledProcessError, AssertionError):
                self.open()
                return
            time.sleep(0.1)
        raise AssertionError(f"it does not start: {open(f'{self.place}/log').read()[-2000:]}")

    def make(self):
        pass

    def user(self):
        return {}

    def end(self):
        self.process.kill()
        self.process.wait()
        shutil.rmtree(self.place, ignore_errors=True)


class Redis(Server):
    def make(self):
        os.makedirs(self.folder, exist_ok=True)

    def command(self):
        # A process title would overwrite the environment, by which the tests find the processes of a node.
        return ["redis-server", "--port", "0", "--unixsocket", f"{self.place}/s", "--dir", self.folder, "--appendonly", "yes",
                "--save", "2 1", "--auto-aof-rewrite-min-size", "1mb", "--set-proc-title", "no"]

    def open(self):
        self.connection = socket.socket(socket.AF_UNIX)
        self.connection.connect(f"{self.place}/s")
        self.file = self.connection.makefile("rwb")
        assert self.ask("PING") == "PONG"

    def ask(self, *words):
        self.file.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in (w if isinstance(w, bytes) else w.encode() for w in words)))
        self.file.flush()
        answer = self.file.readline().strip().decode()
        assert answer[0] in "+:*", answer
        if answer[0] == "*":
            return [self.file.read(int(self.file.readline()[1:]) + 2)[:-2].decode() for _ in range(int(answer[1:]))]
        return answer[1:]

    def begin(self):
        pass

    def put(self, n):
        self.ask("SET", f"{n}", os.urandom(1500).hex())

    def numbers(self):
        return {int(key) for key in self.ask("KEYS", "*")}


class Sql(Server):
    def open(self):
        assert self.ask("select 1") == ["1"]

    def begin(self):
        self.ask("create table if not exists numbers (n integer primary key, filling varchar(4000))")

    def put(self, n):
        # Write in batches of ten, because each batch starts a client process.
        self.ask("".join(f"insert into numbers values ({m}, repeat('{m} ', 200)); update numbers set filling = repeat('{n} ', 300) where n = {random.randint(1, m)};" for m in range(n * 10 - 9, n * 10 + 1)))

    def numbers(self):
        found = [int(n) for n in self.ask("select n from numbers order by n")]
        assert len(found) == len(set(found)), "rows are there twice"
        return {n // 10 for n in found if n % 10 == 0}


class Postgres(Sql):
    def __init__(self, folder):
        self.programs = max(glob.glob("/usr/lib/postgresql/*/bin"))
        super().__init__(folder)

    def user(self):
        return {"user": "nobody", "group": "nogroup"} if os.geteuid() == 0 else {}

    def make(self):
        if not os.path.exists(self.folder):
            os.makedirs(self.folder)
            if self.user():
                shutil.chown(self.folder, "nobody", "nogroup")
            subprocess.run([f"{self.programs}/initdb", "-A", "trust", "-U", "a", "-D", self.folder], check=True, stdout=subprocess.DEVNULL, **self.user())
        with contextlib.suppress(OSError):
            os.unlink(f"{self.folder}/postmaster.pid")

    def command(self):
        return [f"{self.programs}/postgres", "-D", self.folder, "-c", "listen_addresses=", "-c", f"unix_socket_directories={self.place}", "-c", "max_wal_size=32MB", "-c", "checkpoint_timeout=30s"]

    def ask(self, words):
        return subprocess.run([f"{self.programs}/psql", "-h", self.place, "-U", "a", "-qAtX", "-v", "ON_ERROR_STOP=1", "-c", words, "postgres"], check=True, capture_output=True, text=True).stdout.split()


class Mariadb(Sql):
    def make(self):
        if not os.path.exists(self.folder):
            subprocess.run(["mariadb-install-db", "--no-defaults", f"--datadir={self.folder}", "--auth-root-authentication-method=normal", *self.owner()], check=True, stdout=subprocess.DEVNULL)

    def owner(self):
        return ["--user=root"] if os.geteuid() == 0 else []

    def command(self):
        return [shutil.which("mariadbd") or "/usr/sbin/mariadbd", "--no-defaults", f"--datadir={self.folder}", f"--socket={self.place}/s", "--skip-networking", "--innodb-log-file-size=8M", *self.owner()]

    def ask(self, words):
        return subprocess.run(["mariadb", "--no-defaults", "-S", f"{self.place}/s", "-u", "root", "-NBe", words, "test"], check=True, capture_output=True, text=True).stdout.split()


KINDS = {
    "sqlite-delete": SqliteDelete, "sqlite-wal": SqliteWal, "lmdb": Lmdb, "leveldb": Leveldb, "maildir": Maildir, "mapped": Mapped,
    "git": Git, "redis": Redis, "postgres": Postgres, "mariadb": Mariadb,
}


def write(kind, folder, told=os.devnull):
    program = KINDS[kind](folder)
    program.begin()
    acked = os.open(f"{folder}/acked", os.O_RDWR | os.O_CREAT | os.O_APPEND)
    told = os.open(told, os.O_WRONLY | os.O_CREAT | os.O_APPEND)
    # A full disk can cut off the last line.
    os.ftruncate(acked, os.pread(acked, 1 << 30, 0).rfind(b"\n") + 1)
    n = int((os.pread(acked, 1 << 30, 0).split() or [0])[-1])
    while True:
        n += 1
        program.put(n)
        line = b"%d\n" % n
        if os.write(acked, line) < len(line):
            sys.exit("the disk is full")
        os.write(told, b"%d %d\n" % (time.time_ns() // 1_000_000, n))
        time.sleep(0.002)


def check(kind, copy, acked_may_lag=False):
    # PostgreSQL runs as a user who may not enter the folder of the copy.
    folder = f"{tempfile.mkdtemp()}/copy"
    os.chmod(os.path.dirname(folder), 0o755)
    shutil.copytree(copy, folder, symlinks=True)
    os.chmod(folder, 0o755)
    subprocess.run(["chown", "-R", "nobody:nogroup", f"{folder}/server"], check=False, stderr=subprocess.DEVNULL) if kind == "postgres" else None
    acked = [int(line) for line in open(f"{folder}/acked").read().split()]
    program = KINDS[kind](folder)
    try:
        numbers = program.numbers()
        missing = set(acked) - numbers
        assert not missing, f"{len(missing)} of {len(acked)} that were acknowledged are missing, such as {min(missing)}"
        assert numbers == set(range(1, len(numbers) + 1)), "writes are missing between others"
        assert acked_may_lag or len(numbers) <= len(acked) + 1, f"there are {len(numbers)} writes, but only {len(acked)} are recorded"
        print(len(acked))
    except (AssertionError, subprocess.CalledProcessError, sqlite3.Error) as problem:
        print(problem, getattr(problem, "stderr", None) or "")
        return 1
    finally:
        if isinstance(program, Server):
            program.end()
        shutil.rmtree(os.path.dirname(folder), ignore_errors=True)
    return 0


sys.exit({"write": write, "check": check, "check-flushed": lambda *arguments: check(*arguments, acked_may_lag=True)}[sys.argv[1]](*sys.argv[2:]))
