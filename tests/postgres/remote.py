"""Makes a machine of the lab reachable for the commands that log in with ssh."""

import os
import shutil
from pathlib import Path

from lab import PRYVD, Machine, attempt, run, until


def write_program(path: Path, script: str) -> None:
    path.parent.mkdir(exist_ok=True)
    path.write_text(f"#!/bin/sh\n{script}\n")
    path.chmod(0o755)


def on_laptop(*arguments: object) -> str:
    laptop = Path("laptop").resolve()
    return run("env", f"PATH={laptop}:{os.environ['PATH']}", f"XDG_CONFIG_HOME={laptop}", PRYVD, *arguments)


def start_sshd(machine: Machine) -> str:
    """Returns the machine's address. The lab has no systemd and starts the daemon itself, so systemctl does nothing."""
    own, ssh = machine.folder, Path("laptop/ssh")
    key, known = Path("ssh-key").resolve(), Path("known-hosts").resolve()
    if not key.exists():
        run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key)
    known.write_text(f"* {key.with_suffix('.pub').read_text()}")
    write_program(ssh, f'exec {shutil.which("ssh")} -F none -i {key} -o UserKnownHostsFile={known} "$@"')
    write_program(own / "bin/systemctl", '[ "$1" = show ] || echo systemd 252')
    write_program(own / "bin/pryvd", f'DOTNET_ROOT={os.environ.get("DOTNET_ROOT", "")} exec {PRYVD} "$@"')
    (own / "sshd.conf").write_text(
        f"HostKey {key}\nAuthorizedKeysFile {key}.pub\nStrictModes no\nSetEnv PATH={own}/bin:{os.environ['PATH']}\n"
    )
    mounts = "mount -t tmpfs own /run; mount -t tmpfs own /var/log; mkdir -p /run/sshd /run/systemd/system"
    machine.spawn("sshd", "unshare", "--mount", "sh", "-ec", f"{mounts}; exec /usr/sbin/sshd -Def {own}/sshd.conf")
    until("sshd answers", lambda: attempt(ssh, machine.address, "true").returncode == 0)
    return f"ssh://root@{machine.address}{machine.socket}"
