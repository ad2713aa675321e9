"""Backups to SeaweedFS, sshd and an append-only server behind a slow link. Needs --nodes 1, and one of the steps use_* first."""

import json
import os
import re
import socket
import subprocess
import time
from collections import Counter
from collections.abc import Callable
from datetime import datetime
from pathlib import Path

from archive import clone_at, pass_second
from backups import newest
from lab import PRYVD, TIMEOUT, attempt, run, say, until
from link import OUTSIDE, Link
from remote import on_laptop, start_sshd
from shop import Shop

FILES_MB = int(os.environ.get("FILES_MB", "2000"))
MONTH = 30 * 86_400
S3_KEYS = ["AWS_ACCESS_KEY_ID=shop", "AWS_SECRET_ACCESS_KEY=secret"]
REST = f"http://shop:secret@{OUTSIDE}:8000"


class Provider:
    link: Link
    # The repository as the server itself reaches it.
    direct: str


provider = Provider()


def serve(port: int, direct: str, *command: object) -> None:
    def listens() -> bool:
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    Path("repository").mkdir()
    with open("server.log", "ab") as log:
        subprocess.Popen([str(word) for word in command], stdout=log, stderr=log)
    until("the server listens", listens)
    provider.link, provider.direct = Link(port), direct
    say(f"  {run('restic', 'version').strip()}")


def restic(location: str, *arguments: str) -> str:
    return run("env", *S3_KEYS, "restic", "-r", location, "-p", "key", *arguments)


def await_jobs(shop: Shop) -> None:
    def have_ended() -> bool:
        return all(job["state"] in ("done", "failed", "cancelled") for job in json.loads(shop.any.pryvd("job", "list", "-o", "json"))["jobs"])

    until("the jobs end", have_ended, TIMEOUT, interval=5)


def set_up(shop: Shop, *arguments: str) -> None:
    Path("key").write_text(json.loads(shop.any.pryvd("backup", "setup", *arguments, "-o", "json"))["key"])
    shop.others = shop.others.replace("cache: true", "cache: false")
    shop.apply(line="archive: true")
    until("the archive begins", lambda: newest(shop, "archive"), TIMEOUT, interval=10)
    await_jobs(shop)


def use_s3(shop: Shop) -> None:
    identity = {"name": "shop", "credentials": [{"accessKey": "shop", "secretKey": "secret"}], "actions": ["Admin"]}
    Path("s3.json").write_text(json.dumps({"identities": [identity]}))
    options = "-dir=repository -ip=127.0.0.1 -ip.bind=127.0.0.1 -master.telemetry=false -volume.max=30 -s3 -s3.config=s3.json"
    # SeaweedFS has sockets with fixed names in /tmp, through which two labs would mix their data.
    script = f'cp "$(command -v weed)" .; mount --bind . /tmp; cd /tmp; exec ./weed server {options}'
    serve(8333, "s3:http://127.0.0.1:8333/bucket", "unshare", "--mount", "sh", "-ec", script)
    set_up(shop, f"s3:http://{OUTSIDE}:8333/bucket", "--keep", "last=1", *(f"--env={pair}" for pair in S3_KEYS))


def use_sftp(shop: Shop) -> None:
    """The server first lacks the cluster's key, and then has another host key for a while."""
    here = Path.cwd()
    for name in ("host", "other"):
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", name)
    Path("/run/sshd").mkdir(exist_ok=True)
    Path("sshd.conf").write_text(
        f"ListenAddress 127.0.0.1:2222\nHostKey {here}/host\nAuthorizedKeysFile {here}/authorized\n"
        "StrictModes no\nPidFile none\nSubsystem sftp internal-sftp\nForceCommand internal-sftp\n"
    )
    serve(2222, "repository", "/usr/sbin/sshd", "-Def", here / "sshd.conf")
    location = f"sftp://root@{OUTSIDE}:2222/{here}/repository"
    fingerprint = run("ssh-keygen", "-lf", "host").split()[1]
    assert fingerprint in refused(shop, "backup", "setup", location, "--ssh-host-key", "SHA256:other")
    [key] = re.findall(r"ssh-ed25519 \S+", refused(shop, "backup", "setup", location))
    Path("authorized").write_text(key)
    set_up(shop, location, "--keep", "last=1")

    shop.any.shell(f"ip route add prohibit {OUTSIDE}")
    assert "Instances on n1 cannot be backed up" in refused(shop, "backup", "setup", location)
    shop.any.shell(f"ip route delete prohibit {OUTSIDE}")

    Path("other").replace("host")
    Path("other.pub").replace("host.pub")
    refused(shop, "backup", "list")
    refused(shop, "backup", "setup", location)
    shop.any.pryvd("backup", "setup", "--ssh-host-key", run("ssh-keygen", "-lf", "host").split()[1])


def use_append_only(shop: Shop) -> None:
    """As in docs/reference/backups.md."""
    options = "--append-only --cache-objects=false --addr 127.0.0.1:8000 --user shop --pass secret repository"
    serve(8000, "repository", "rclone", "serve", "restic", *options.split())
    set_up(shop, f"rest:{REST}/", "--append-only")


def refused(shop: Shop, *arguments: str) -> str:
    result = attempt(*shop.any.command(*arguments))
    assert result.returncode, result
    return result.stderr


def try_to_destroy(shop: Shop) -> None:
    """The nodes' credentials neither delete nor replace a file, and a forged backup displaces none in the cleanup."""
    backups = set(Path("repository/snapshots").iterdir())
    files = {path: path.read_bytes() for path in Path("repository").rglob("*") if path.is_file() and path.parent.name != "locks"}
    assert "append-only" in refused(shop, "backup", "forget", "shop", "--yes")
    for path in files:
        name = re.sub(r"^data/../", "data/", str(path.relative_to("repository")))
        for request in (["-X", "DELETE"], ["--data", "destroyed"]):
            assert run("curl", "-so/dev/null", "-w%{http_code}", "--retry", 2, "--retry-all-errors", *request, f"{REST}/{name}") == "403"
    assert all(path.read_bytes() == content for path, content in files.items())

    [state, *_] = json.loads(restic("repository", "snapshots", "--json", "--host", "cluster"))
    output = restic(f"rest:{REST}/", "backup", "--host", "cluster", "--tag", ",".join(state["tags"]), "key")
    [forged] = re.findall(r"^snapshot (\w+) saved", output, re.M)
    run(PRYVD, "backup", "prune", "--place", Path("repository").resolve(), "--key-file", "key", "--keep", "last=1", "--yes")
    assert backups <= set(Path("repository/snapshots").iterdir())
    next(Path("repository/snapshots").glob(f"{forged}*")).unlink()


def clean_up_under_writes(shop: Shop) -> None:
    """Every pack has deleted files, and one transfer loses its connection."""
    link, home = provider.link, f"{shop.any.data}/pryvd/homes/uploads/0"
    Path("uploads.yaml").write_text("component: uploads\ncommand: [sleep, infinity]\n")
    shop.any.pryvd("component", "apply", "uploads.yaml", "--yes")
    shop.any.pryvd("component", "stop", "uploads", "--yes")
    shop.any.shell(f"cd {home}; head -c {FILES_MB}MB /dev/urandom | split -a4 -b 200kB")
    link.is_slow = False
    run(*shop.any.command("backup", "create", "uploads", seconds=4 * TIMEOUT))
    await_jobs(shop)
    shop.any.shell(f"cd {home}; ls x* | sed -n '0~14p' | xargs rm")
    link.is_slow = link.drops_next = True
    began, before = time.time(), dict(link.bytes)
    output = run(*shop.any.command("backup", "create", "uploads", seconds=4 * TIMEOUT))
    ended = time.time()
    assert "not deleted" not in output and not link.drops_next, output
    until("the next upload", lambda: newest(shop, "archive") > ended, interval=5)

    logs = json.loads(restic(provider.direct, "snapshots", "--json", "--no-lock", "--host", "log:shop.db/0"))
    arrivals = {path.split("/")[-1]: at for at, verb, path in link.requests if verb == "PUT"}
    arrivals |= {path.name: path.stat().st_mtime for path in Path("repository/snapshots").glob("*")}
    # The cleanup has removed the predecessors of the earlier uploads.
    pairs = [(earlier, log) for earlier, log in zip(logs, logs[1:], strict=False) if log.get("parent", earlier["id"]) == earlier["id"]]
    delay = max(arrivals[log["id"]] - datetime.fromisoformat(earlier["time"]).timestamp() for earlier, log in pairs if arrivals[log["id"]] > began)
    moved = {direction: round((link.bytes[direction] - before[direction]) / 1e6) for direction in before}
    say(f"  the cleanup took {ended - began:.0f} s and moved {moved} MB; commits arrived within {delay:.0f} s")
    assert delay < 60
    shop.any.pryvd("component", "delete", "uploads", "--purge", "--yes")
    shop.any.pryvd("backup", "create", "cluster")


def measure(seconds: int, work: Callable[[], None] = lambda: None) -> float:
    """Returns the requests of a month at this rate. The work is repeated every ten seconds."""
    link, scale = provider.link, MONTH / seconds
    began, before = time.time(), dict(link.bytes)
    while time.time() < began + seconds:
        work()
        time.sleep(10)
    requests = [(verb, path) for at, verb, path in link.requests if at > began]
    verbs = {verb: round(count * scale) for verb, count in Counter(verb for verb, _ in requests).items()}
    saved = sum(verb == "PUT" and "/snapshots/" in path for verb, path in requests)
    moved = {direction: round((link.bytes[direction] - before[direction]) * scale / 1e9, 2) for direction in before}
    say(f"  {saved} uploads in {seconds} s; a month has {verbs} and {moved} GB")
    return len(requests) * scale


def add_file(shop: Shop) -> None:
    shop.any.shell(f"head -c 10kB /dev/urandom >{shop.any.data}/pryvd/homes/shop/0/{time.time()}")


def measure_busy_cost(shop: Shop) -> None:
    assert measure(480, lambda: add_file(shop)) < 2_500_000


def measure_idle_cost(shop: Shop) -> None:
    """An idle project uploads its log and then its files once in 15 minutes, and can still be restored to any second."""
    shop.history.writing.clear()
    pass_second()
    # Otherwise autovacuum would commit statistics later.
    shop.query("vacuum analyze")
    [(count,)], second = shop.query("select count(*) from orders"), pass_second()
    until("the archive has the last commit", lambda: newest(shop, "archive") > second, interval=5)
    until("the files are saved after it", lambda: last_upload("shop/0") > last_upload("log:shop.db/0"), 2 * TIMEOUT, interval=20)
    assert measure(930) < 350_000
    with clone_at(shop, int(time.time()) - 35) as ask:
        assert ask("select count(*) from orders") == [str(count)]
    shop.history.writing.set()


def last_upload(subject: str) -> datetime:
    backups = json.loads(restic(provider.direct, "snapshots", "--json", "--no-lock"))
    return max(datetime.fromisoformat(backup["time"]) for backup in backups if backup["hostname"].endswith(subject))


def merge_index(shop: Shop) -> None:
    """The leader merges the index files of many uploads without a backup job, and also with '--keep all'."""
    def count() -> int:
        return len(restic(provider.direct, "list", "index", "--no-lock").split())

    shop.any.pryvd("backup", "setup", "--keep", "all")
    for number in range(count(), 125):
        Path("upload").write_text(str(number))
        restic(provider.direct, "backup", "upload")
    assert count() >= 125
    until("the index files are merged", lambda: count() < 10, 1200 + TIMEOUT, interval=20)


def stall_uploads(shop: Shop) -> None:
    """Depending on the server, the uploads fail or hang. Both the files and the database must get an alert."""
    def is_overdue() -> bool:
        return {"instance/shop/0", "instance/shop.db/0"} <= {alert["subject"] for alert in shop.alerts("backup_failed")}

    provider.link.flowing.clear()
    add_file(shop)
    until("the alert", is_overdue, 900, interval=30)
    provider.link.flowing.set()
    until("the end of the alert", lambda: not shop.alerts("backup_failed"), 900, interval=10)


def restore_cluster(shop: Shop) -> None:
    """Erases the machine, and runs 'cluster restore' with nothing but the recovery file."""
    [machine] = shop.machines
    shop.history.writing.clear()
    second = pass_second() + 1
    until("the archive has the last commit", lambda: newest(shop, "archive") > second, interval=3)
    await_jobs(shop)
    Path("recovery.key").write_text(machine.shell(f"cat {machine.data}/pryvd/recovery.key"))
    on_laptop("--socket", machine.socket, "cluster", "recovery-file", "--recovery-key", "recovery.key")
    machine.cut_power()
    machine.erase()
    machine.power_on()
    until("the daemon listens", machine.socket.exists)
    started = time.monotonic()
    say(on_laptop("cluster", "restore", "lab", start_sshd(machine), "--yes", "--timeout", f"{TIMEOUT}s"))
    assert time.monotonic() - started < TIMEOUT, "the command waited for its timeout"
    shop.history.writing.set()
    shop.settle()
    second = pass_second()
    until("the archive has new commits", lambda: newest(shop, "archive") > second, TIMEOUT, interval=5)


ALL = [use_s3, use_sftp, use_append_only, try_to_destroy, clean_up_under_writes, restore_cluster]
ALL += [measure_busy_cost, measure_idle_cost, merge_index, stall_uploads]
