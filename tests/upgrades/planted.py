#!/usr/bin/env python3
"""Plants bugs in a copy of the daemon, and fails unless seeded.py finds each. Needs root and a managed build of pryvd."""

import os
import shutil
import subprocess
import sys
import tempfile
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from shops import HERE, run

ROOT, PROJECT = HERE.parents[1], "src/pryvd/Daemon"
ADVANCE = "await TakeAsync(prepared, keepsManifest: false, cancel)"
PREPARED = "CopyCatalog.Create(context.Session).Scan().Where(copy => copy.Instance == Instance && copy.Reason == CopyReason.BeforeDeploy).Max(copy => copy.TimeMs)"
# The file, its text and the replacement. One build has all bugs, and a variable turns one on.
BUGS = {
    "early_point": ("Operations/Restore/Work/DeploySnapshot.cs", ADVANCE, f"IS_PLANTED ? {PREPARED} : {ADVANCE}"),
    "uncounted_speech": ("Agent/Upgrades/ConnectionLog.cs", "add @speakers { ip saddr }", '{{(IS_PLANTED ? "accept" : "add @speakers { ip saddr }")}}'),
}
SHORT = "--nodes 1 --shops 1 --upgrades 6 --death-interval 0 --endings answer answer fail"


def build(copy: Path) -> None:
    shutil.copytree(ROOT / "src", copy / "src", ignore=shutil.ignore_patterns("linux-*"))
    for name in ("Directory.Build.props", "Directory.Packages.props"):
        shutil.copy(ROOT / name, copy / name)
    for bug, (name, text, replacement) in BUGS.items():
        file = copy / PROJECT / name
        assert text in file.read_text(), f"{name} no longer contains '{text}'"
        file.write_text(file.read_text().replace(text, replacement.replace("IS_PLANTED", f'Environment.GetEnvironmentVariable("BUG") == "{bug}"')))
    run("dotnet", "build", copy / PROJECT, "-c", "Release", "-p:RunAnalyzers=false", "-p:BuildProjectReferences=false")
    shutil.copy(copy / PROJECT / "bin/Release/net10.0/Pryvd.Daemon.dll", copy / "src/pryvd/bin/Release/net10.0")


def play(copy: Path, bug: str) -> subprocess.CompletedProcess[str]:
    environment = os.environ | {"PRYVD": str(copy / "src/pryvd/bin/Release/net10.0/pryvd"), "BUG": bug, "SEED": "1"}
    return subprocess.run([HERE / "seeded.py", *SHORT.split()], env=environment, capture_output=True, errors="replace", check=False)


def main(copy: Path) -> None:
    build(copy)
    with ThreadPoolExecutor() as pool:
        unchanged, *results = pool.map(lambda bug: play(copy, bug), ["", *BUGS])
    # A test that fails without a bug would seem to find every one.
    assert unchanged.returncode == 0, f"the test fails without a planted bug:\n{unchanged.stdout}{unchanged.stderr}"
    missed = 0
    for bug, result in zip(BUGS, results):
        losses = [line for line in result.stdout.splitlines() if "has lost" in line]
        print(f"{bug}: {losses[0] if losses else 'MISSED ' + result.stdout + result.stderr}")
        missed += not losses
        shutil.rmtree(result.stdout.split()[3], ignore_errors=True)
    print(f"{len(BUGS) - missed} passed, {missed} failed, 0 skipped")
    sys.exit(missed > 0)


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as folder:
        os.chmod(folder, 0o755)
        main(Path(folder))
