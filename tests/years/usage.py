"""Measures what a node has accumulated, and decides what counts as growth."""

import os
import re
import shutil
import sqlite3
import tempfile
from contextlib import closing
from pathlib import Path

from cluster import Node, lab

RULES = Path(__file__).resolve().parents[2] / "docs/contributing/ownership.md"
# These keep a fixed number of records, which three compressed years do not reach. The value is the most that a year may add.
CAPPED = {
    "rows of audit": 1000,
    "rows of commissioned": 1,
    "rows of deleted_components": 6,
    "rows of incidents": 50,
    "rows of jobs": 20,
    "rows of node_history": 100,
    "rows of nodes": 1,
    "rows of requests": 3000,
    "rows of revoked": 1,
    "rows of tokens": 1,
    # The number of events in the last day depends on the timing.
    "rows of events": 50,
    # Each preview leaves two deleted variables with three versions.
    "rows of vars": 12,
    "rows of var_history": 18,
    # The versions of the last two deploys stay for ten minutes of real time.
    "files of components": 4,
    "bytes of log": 16 << 20,
    "bytes of state": 2 << 20,
}
MAX_JOURNAL_BYTES = 72 << 20
TOLERANCES = {"bytes": 256 << 10, "memory": 48 << 20, "descriptors": 6, "threads": 8, "metrics": 6, "files": 2, "rows": 2}


def measure(node: Node) -> dict[str, int]:
    data = Path(f"/proc/{node.pid}/root{node.data}/pryvd")
    usage = disk_of(data) | rows_of(data)
    for role, pattern in (("daemon", f"^[^ ]*pryvd run --name {node.name} "), ("guard", f"^[^ ]*pryvd(-| )guard .*/{node.name}/")):
        process = Path("/proc", lab.run("pgrep", "-of", pattern).strip())
        status = dict(line.split()[:2] for line in (process / "status").read_text().splitlines() if len(line.split()) > 1)
        usage[f"memory of the {role}"] = int(status["RssAnon:"]) << 10
        usage[f"threads of the {role}"] = int(status["Threads:"])
        usage[f"descriptors of the {role}"] = len(os.listdir(process / "fd"))
    # Quantiles appear after enough samples, and alerts come and go.
    metrics = node.shell("curl -sf http://127.0.0.1:7412/metrics").splitlines()
    usage["metrics"] = sum(line.startswith("pryvd_") and "quantile=" not in line and "pryvd_alert" not in line for line in metrics)
    for kind in ("container", "network", "volume", "image"):
        usage[f"{kind}s of the engine"] = len(node.list_engine(kind, "ls", *(["-a"] if kind == "container" else [])))
    usage["firewall rules"] = len(node.shell("nft list ruleset").splitlines())
    usage["variables"] = len(node.api("Vars/ListVars")["vars"])
    usage["routes"] = len(node.shell("ip route").splitlines())
    return usage


def disk_of(data: Path) -> dict[str, int]:
    usage: dict[str, int] = {}
    for entry in data.iterdir():
        if entry.name.endswith("-wal"):
            assert entry.stat().st_size < MAX_JOURNAL_BYTES, f"{entry} has outgrown its bound"
            continue
        # The output of a job stays as long as its record, so it is capped like the table of jobs.
        name = re.sub(r"^(state|local)[-.].*", r"\1", entry.name)
        sizes = [int(size) for size in lab.attempt("find", entry, "-name", "_job-*", "-prune", "-o", "-printf", "%s\n").stdout.split()]
        usage[f"files of {name}"] = usage.get(f"files of {name}", 0) + len(sizes)
        usage[f"bytes of {name}"] = usage.get(f"bytes of {name}", 0) + sum(sizes)
    return usage


def rows_of(data: Path) -> dict[str, int]:
    with tempfile.TemporaryDirectory() as copy:
        for file in [*data.glob("state-*.db"), *data.glob("state-*.db-wal")]:
            shutil.copy(file, copy)
        with closing(sqlite3.connect(max(Path(copy).glob("*.db")))) as database:
            tables = [name for (name,) in database.execute("select name from sqlite_master where type = 'table'")]
            return {f"rows of {table}": database.execute(f"select count(*) from {table}").fetchone()[0] for table in tables}


def find_growth(before: dict[str, int], after: dict[str, int]) -> list[str]:
    return [
        f"{name}: {before.get(name, 0)} -> {value}"
        for name, value in after.items()
        if value - before.get(name, 0) > CAPPED.get(name, TOLERANCES.get(name.split()[0], 0))
    ]


def find_without_rule(usage: dict[str, int]) -> list[str]:
    """Returns the entries of the data folder that the page of owners and bounds does not name."""
    rules = RULES.read_text()
    names = [name.removeprefix("files of ") for name in usage if name.startswith("files of ")]
    return [name for name in names if not re.search(f"`{re.escape(name)}[-./`]", rules)]
