"""Cuts the power of both machines under real programs, and opens the standby with the same program."""

import glob
import itertools
import os
import random
import shutil
import subprocess
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from pair import Pair, run, until

ROUNDS = int(os.environ.get("ROUNDS", "1"))
PATH = ":".join([os.environ["PATH"], "/usr/sbin", *glob.glob("/usr/lib/postgresql/*/bin")])


class Missing(Exception):
    """A program that the test needs is not installed."""


@dataclass
class Program:
    """Shell commands that run as an ordinary user in the program's folder."""

    needs: str
    create: str
    # Reads numbers, and prints each one after it is committed.
    write: str
    # Runs the program's own check, and prints the stored numbers.
    check: str
    serve: str = "sleep infinity"
    ping: str = "true"
    schema: str = "true"
    # Whether it reports a commit that it could not flush because the mount is gone, which no real power cut lets it do.
    ignores_lost_mount: bool = False


def python(code: str) -> str:
    return f'/usr/bin/python3 -uc "import os, sys\n{code}"'


def sqlite(mode: str) -> Program:
    return Program(
        needs="sqlite3",
        create=f"sqlite3 db 'pragma journal_mode={mode}; create table t (n, body); create index bodies on t (body)'",
        # With less than EXTRA, SQLite does not flush the deletion of its journal, and a power cut may undo the last commit.
        write="sed 's/.*/insert into t values (&, randomblob(900)); select &;/' | sqlite3 -bail -cmd 'pragma synchronous=extra' db",
        check="test \"$(sqlite3 db 'pragma integrity_check')\" = ok; sqlite3 db 'select n from t'",
        # SQLite skips that flush without an error if it cannot open the folder.
        ignores_lost_mount=mode == "delete",
    )


MARIADB = "mariadb --no-defaults -S socket -u root -Nn test"
PSQL = "psql -h 127.0.0.1 -Atq -v ON_ERROR_STOP=1 postgres"
LMDB = "import lmdb; db = lmdb.open('db', map_size=1 << 30, writemap=True)"
MONGO = "import pymongo; db = pymongo.MongoClient('127.0.0.1', journal=True).test"
GIT = "git -c core.fsync=all -c user.name=test -c user.email=test@example.com"
PROGRAMS = {
    "sqlite_with_a_journal": sqlite("delete"),
    "sqlite_with_a_wal": sqlite("wal"),
    "mariadb": Program(
        needs="mariadbd",
        create="mariadb-install-db --no-defaults --datadir=$PWD/db --auth-root-authentication-method=normal",
        serve="mariadbd --no-defaults --datadir=$PWD/db --socket=$PWD/socket",
        ping=f"{MARIADB} -e 'select 1'",
        schema=f"{MARIADB} -e 'create table t (n bigint primary key, body varchar(500), key (body))'",
        write=f"sed 's/.*/insert into t values (&, repeat(md5(&), 15)); select &;/' | {MARIADB}",
        check=f"{MARIADB} -e 'check table t extended' | grep -q 'status.OK'; {MARIADB} -e 'select n from t'",
    ),
    "postgresql": Program(
        needs="initdb",
        create="initdb --data-checksums db",
        serve="rm -f db/postmaster.pid; postgres -D db -k '' -c dynamic_shared_memory_type=mmap",
        ping=f"{PSQL} -c 'select 1'",
        schema=f"{PSQL} -c 'create table t (n bigint primary key, body text); create extension amcheck'",
        write=f"sed 's/.*/insert into t values (&, repeat(md5(&::text), 15)); select &;/' | {PSQL}",
        check=f"pg_amcheck -h 127.0.0.1 --heapallindexed postgres; {PSQL} -c 'select n from t'",
    ),
    "mongodb": Program(
        needs="mongod",
        create="mkdir db",
        serve="mongod --dbpath db --nounixsocket",
        ping=python(f"{MONGO}; db.command('ping')"),
        write=python(f"{MONGO}\nfor n in map(int, sys.stdin): db.t.insert_one(dict(_id=n, body=os.urandom(900))); print(n)"),
        check=python(f"{MONGO}; assert db.validate_collection('t', full=True)['valid']; print(*db.t.distinct('_id'))"),
    ),
    "redis": Program(
        needs="redis-server",
        create="true",
        serve="redis-server --appendonly yes --appendfsync always --auto-aof-rewrite-min-size 8kb",
        ping="redis-cli ping | grep -q PONG",
        write=python("import redis; db = redis.Redis('127.0.0.1')\nfor n in map(int, sys.stdin): db.sadd('t', n); print(n)"),
        # A rewrite would delete files while they are checked.
        check="""redis-cli config set auto-aof-rewrite-percentage 0 >&2
            timeout 60 sh -c 'until redis-cli info | grep -q aof_rewrite_in_progress:0; do sleep 0.1; done'
            redis-cli smembers t; redis-check-aof appendonlydir/*.manifest >&2
            redis-cli config set auto-aof-rewrite-percentage 100 >&2""",
    ),
    "lmdb": Program(
        needs="/usr/bin/python3",
        create=python(LMDB),
        write=python(f"{LMDB}\nfor n in sys.stdin:\n with db.begin(write=True) as t: t.put(n.encode(), n.encode() * 99)\n print(n)"),
        check=python(f"{LMDB}\nfor key, value in db.begin().cursor(): assert value == key * 99; print(int(key))"),
    ),
    "git": Program(
        needs="git",
        create="git init -q",
        # Git does not flush the folder in which it has renamed a reference.
        write=f"while read n; do echo $n >file; {GIT} add file; {GIT} commit -qm $n; sync .git/refs/heads; echo $n; done",
        check="find .git -name '*.lock' -delete; git fsck --strict >&2; git log --format=%s",
    ),
}


class Machine:
    """The processes of a program, which all end at once."""

    def __init__(self, folder: Path, log: Path) -> None:
        self.folder, self.log = folder, log
        self.processes: list[subprocess.Popen[bytes]] = []

    def command(self, script: str) -> list[str]:
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups", "env", "-iC", str(self.folder), f"PATH={PATH}"]
        return ["unshare", "--ipc", "--pid", "--fork", "--kill-child", "sh", "-c", '"$@"; exit', "sh", *user, "sh", "-ec", script]

    def start(self, script: str, output: Path) -> None:
        with output.open("ab") as file, self.log.open("ab") as errors:
            self.processes.append(subprocess.Popen(self.command(script), stdout=file, stderr=errors))

    def serve(self, program: Program) -> None:
        self.start(program.serve, self.log)
        until("the server answers", lambda: self.is_up() and not subprocess.run(self.command(program.ping), capture_output=True).returncode)

    def is_up(self) -> bool:
        assert all(process.poll() is None for process in self.processes), self.log.read_text()[-2000:]
        return True

    def kill(self) -> None:
        for process in self.processes:
            process.kill()
            process.wait(60)
        self.processes.clear()


def check_power_cuts(program: Program, base: Path, seed: int) -> None:
    if not shutil.which(program.needs, path=PATH):
        raise Missing(f"{program.needs} is not installed")
    dice, numbers = random.Random(seed), itertools.count(10**9, 10**6)
    with Pair(base) as pair:
        machine, output = Machine(pair.home, pair.base / "log"), pair.base / "acknowledged"
        os.chown(pair.home, 65534, 65534)
        try:
            run(*machine.command(program.create))
            machine.serve(program)
            run(*machine.command(program.schema))
            for first in itertools.islice(numbers, ROUNDS):
                pair.sync()
                pair.has_leader = False
                machine.start(f"seq {first} {first + 999_999} | {program.write}", output)
                last = str(first + dice.randrange(1, 15 if program.needs == "git" else 600))
                until("the program writes", lambda: machine.is_up() and last in output.read_text())

                # The two ends die first, so the program cannot finish what it has begun.
                for end in dice.sample([pair.sender, pair.receiver], 2):
                    if end is pair.sender:
                        while_mounted = output.read_text()
                    end.kill()
                machine.kill()
                pair.fail_over()
                machine.folder = pair.home
                machine.serve(program)
                if program.ignores_lost_mount:
                    output.write_text(while_mounted[: while_mounted.rfind("\n") + 1])
                acknowledged = {word for word in output.read_text().split() if word.isdigit() and len(word) == len(last)}
                lost = acknowledged - set(run(*machine.command(program.check)).split())
                assert not lost, f"{len(lost)} of {len(acknowledged)} writes are lost"
            print(f"  {ROUNDS} power cuts, {len(acknowledged)} writes")
        finally:
            machine.kill()


globals().update({f"test_{name}_loses_no_commit": partial(check_power_cuts, program) for name, program in PROGRAMS.items()})
