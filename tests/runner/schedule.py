"""Groups the tests with real daemons, and selects those that CI runs.

Groups are taken in this order until their durations add up to the time budget:
1. a fixed set: an upgrade from the previous release, its commands, random faults, a database failover, a mirrored failover,
   the tests of the native program, and one short group of the soak, which changes with the commit
2. for each changed folder, a short group that covers it according to EndToEnd/schedule.txt
3. classes whose own file changed, with their long tests, the shortest first
4. the other groups that cover a changed folder, in an order that changes with the commit

TEST_BASE names the commit that changes are compared with. The default is the point where the branch left origin/main. On main
itself, the commits of the last twelve hours count as the change.
"""

import os
import pathlib
import random
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from .job_runner import Mode

ROOT = pathlib.Path(__file__).resolve().parents[2]
TABLE = ROOT / "tests/EndToEnd/schedule.txt"
RECENT_SECONDS = 12 * 3600
PREVIOUS_RELEASE = "fb48e45b"
DEFAULT_SECONDS = 90
LONG_SECONDS = 300
MODES = {"timed": Mode.TIMED, "alone": Mode.ALONE}
SOAK = "soak"

# These tests need 4 GB of memory, systemd as process 1, docker or an archive of Pryv.io, or 'make test' runs them.
ELIGIBLE = "Category!=Observers30&Category!=Systemd&Category!=Docker&Category!=Pryv&FullyQualifiedName!~EndToEnd.StoryTests"


@dataclass(frozen=True)
class Group:
    name: str
    filter: str
    seconds: int
    file: str = ""
    folders: tuple = ()
    mode: Mode = Mode.SHARED
    is_soak_only: bool = False

    @property
    def cost(self):
        """The share of the time budget, which assumes that two groups run at once."""
        return self.seconds * (2 if self.mode is Mode.ALONE else 1)


UPGRADE = Group("Upgrade", "FullyQualifiedName~UpgradeTests.M13_an_upgrade_loses_no_write&DisplayName~0.10", 100)
FIXED = ("EndToEnd.Components.ReplicaTests", "EndToEnd.PackagedProgramTests", "EndToEnd.Faults.ChaosTests",
         "EndToEnd.Components.CommandUpgradeTests-Long", "EndToEnd.Components.ContinuousStandbyTests")
# The groups of the soak that take turns in CI.
ROTATING = ("EndToEnd.MessageTests-Long", "EndToEnd.Components.StandbyTests-Long", "EndToEnd.Components.ContainerTests-Long")


def git(*arguments):
    """Returns the output, or an empty string if the command fails, for example outside a repository."""
    result = subprocess.run(["git", *arguments], cwd=ROOT, capture_output=True, text=True, check=False)
    return result.stdout.strip() if result.returncode == 0 else ""


def commit_seed() -> int:
    """A number that changes with each commit to the code that seeded tests run. Other commits keep it, so that they cannot hide a failure."""
    trees = git("rev-parse", "HEAD:src/Pryv.Consensus", "HEAD:src/pryvd/Core", "HEAD:src/pryvd/Mirror").split()
    return int(os.environ.get("TEST_SEED") or 1 + sum(int(tree[:6], 16) for tree in trees))


def turn_of(choices: tuple[str, ...], seed: int) -> str:
    return choices[seed % len(choices)]


def changed_files():
    base = os.environ.get("TEST_BASE") or git("merge-base", "HEAD", "origin/main")
    if base and base != git("rev-parse", "HEAD"):
        commits = f"{base}..HEAD"
    else:
        commits = f"--since=@{int(git('log', '-1', '--format=%ct') or RECENT_SECONDS) - RECENT_SECONDS}"
    unreleased = [f"{PREVIOUS_RELEASE}..HEAD"] if git("cat-file", "-t", PREVIOUS_RELEASE) else []
    return set(git("log", commits, *unreleased, "--name-only", "--format=").splitlines())


def find_folders(name: str) -> list[str]:
    """Returns the project of that name, and the folders of that name in each project."""
    sources = ROOT / "src/pryvd"
    found = [path for path in (sources / name, *sources.glob(f"*/{name}")) if path.is_dir()]
    if not found:
        sys.exit(f"A test names {name}, but no project in src/pryvd has that folder.")
    return [os.path.relpath(path, ROOT) + "/" for path in found]


def paths_of(names: Iterable[str]) -> tuple[str, ...]:
    return tuple(path for name in names for path in find_folders(name))


def mode_of(words: list[str]) -> Mode:
    return next((MODES[word] for word in words if word in MODES), Mode.SHARED)


def read_table():
    table = {}
    for line in TABLE.read_text().splitlines():
        if not line or line.startswith("#"):
            continue
        name, seconds, *names = line.split()
        folders = paths_of(folder for folder in names if folder not in (*MODES, SOAK))
        table[name] = (int(seconds), folders, mode_of(names), SOAK in names)
    return table


def write_durations(durations: dict[str, int]) -> None:
    lines = TABLE.read_text().splitlines()
    rows = {name: rest for name, *rest in (line.split() for line in lines if line and not line.startswith("#"))}
    for name, seconds in durations.items():
        rows[name] = [str(seconds), *rows.get(name, [])[1:]]
    table = [f"{name:29} {seconds:>3}  {' '.join(words)}".rstrip() for name, (seconds, *words) in sorted(rows.items())]
    TABLE.write_text("\n".join([line for line in lines if line.startswith("#")] + table) + "\n")


def list_classes(assembly, condition):
    command = ["dotnet", "test", "--nologo", assembly, "--list-tests", "--filter", f"{ELIGIBLE}&{condition}"]
    listing = subprocess.run(command, capture_output=True, text=True, check=True).stdout
    return sorted(set(re.findall(r"^ +(\w+(?:\.\w+)+)\.\w+", listing, re.MULTILINE)))


def file_of(name):
    return "tests/" + name.replace(".", "/") + ".cs"


def list_groups(assembly):
    table = read_table()
    groups = []
    for condition, suffix, default_seconds in (("Length!=Long", "", DEFAULT_SECONDS), ("Length=Long", "-Long", LONG_SECONDS)):
        for name in list_classes(assembly, condition):
            seconds, *options = table.get(name.split(".")[-1] + suffix, (default_seconds,))
            test_filter = f"{ELIGIBLE}&{condition}&FullyQualifiedName~{name}."
            groups.append(Group(name + suffix, test_filter, seconds, file_of(name), *options))
    if not groups:
        sys.exit(f"{assembly} contains no tests. Run 'make build' first.")
    return groups


def short_forms(groups: list[Group]) -> list[Group]:
    return [UPGRADE, *(group for group in groups if not group.is_soak_only)]


def has_changed(test_class: str, changed: set[str]) -> bool:
    """Whether the file of this class, or of the class that it tests, is among the changed files."""
    stems = {pathlib.Path(file).name.split(".")[0].removesuffix("Tests") for file in changed}
    return test_class.split(".")[-1].removesuffix("Tests") in stems


def select_share(classes: list[str], changed: set[str], seed: int) -> list[str]:
    """Returns a third of the classes. The changed ones come first, and the seed orders the rest."""
    shuffled = random.Random(seed).sample(classes, len(classes))
    return sorted(shuffled, key=lambda name: not has_changed(name, changed))[:len(classes) // 3 + 1]


def select_changed(classes: list[str], changed: set[str], seed: int) -> list[str]:
    """Returns the changed classes, but at most a sixth of all."""
    return [name for name in select_share(classes, changed, seed) if has_changed(name, changed)][:len(classes) // 6 + 1]


def covering_folder(file: str, groups: list[Group]) -> str:
    """Returns the innermost folder of the file that a group covers, or an empty string."""
    return max((folder for group in groups if not group.is_soak_only for folder in group.folders if file.startswith(folder)), key=len, default="")


def cover(groups: list[Group], folders: set[str]) -> Iterator[Group]:
    """Yields groups until all folders have one. The next one is always that which takes the least time for each folder."""
    while candidates := [group for group in groups if not group.is_soak_only and folders.intersection(group.folders)]:
        yield (best := min(candidates, key=lambda group: (group.cost / len(folders.intersection(group.folders)), group.name)))
        folders = folders.difference(best.folders)


def select(groups: list[Group], budget: int) -> list[Group]:
    changed = changed_files()
    selected = [UPGRADE] + [group for group in groups if group.name in (*FIXED, turn_of(ROTATING, commit_seed()))]
    folders = {covering_folder(file, groups) for file in changed}.difference(*(group.folders for group in selected))
    edited = sorted((group for group in groups if group.file in changed), key=lambda group: (group.cost, group.name))
    affected = [group for group in groups if any(file.startswith(group.folders) for file in changed)]
    random.Random(commit_seed()).shuffle(affected)
    wanted = dict.fromkeys([*cover(groups, folders), *edited, *affected])
    for group in wanted:
        if group not in selected and sum(other.cost for other in selected) + group.cost <= budget:
            selected.append(group)

    if left_out := sorted(group.name.split(".")[-1] for group in wanted if group not in selected):
        print("The change can also break these groups, which do not fit into the time:", *left_out, file=sys.stderr)
        print("Run them with 'make e2e ONLY=CLASS' or 'make test-all'.", file=sys.stderr)
    return selected
