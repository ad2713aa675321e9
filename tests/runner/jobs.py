"""The jobs of each tier of tests. docs/contributing/hacking.md describes the tiers."""

import dataclasses
import os
import random
import re
import shutil
import subprocess
from collections.abc import Callable, Iterable, Iterator, Mapping

from . import dotnet, schedule
from .job_runner import CPUS, Job, Limit, Mode
from .scenarios import CI_SCENARIOS, SCENARIOS, Scenario
from .schedule import PREVIOUS_RELEASE
from .suites import SUITES

PACKAGED = 'export PRYVD_PROGRAM="$PWD/out/machines/new/publish/pryvd"'
PACKAGED_FOR_SCRIPTS = 'export PRYVD="$PWD/out/machines/new/publish/pryvd"'
# Debian has no MongoDB. Without micromamba, its test counts as skipped.
WITH_MONGODB = 'tests/cached.sh out/mongodb mongodb micromamba create -q -y -p {} -c conda-forge mongodb; PATH="$PATH:$(realpath out/mongodb)/bin";'
# This many seeds kill every participant of a standby sync at every step.
ALL_STANDBY_FAULTS = 28
MACHINE_CLUSTERS = Limit("clusters of machines", CPUS)
# Each of these projects uses all CPUs by itself.
UNIT_TESTS = Limit("unit tests", 1)
UNIT_PROJECTS = ("Pryvd.Core.Tests", "Pryv.Consensus.Tests", "Pryvd.Tests")
SLOW_PROJECTS = {**dict.fromkeys(UNIT_PROJECTS, Mode.ALONE), "Simulation": Mode.BACKGROUND}
# Chooses among test classes, given the changed files and a seed.
Selection = Callable[[list[str], set[str], int], list[str]]

ORDINARY = "Category!=Observers30&Category!=Systemd&Length!=Long"
QUICK = f"{ORDINARY}&Length!=Slow&Category!=Fuzz&Category!=Mutation&Category!=Containers"
SMOKE_TESTS = "EndToEnd.StoryTests"
# Its machines and containers need more than one CPU.
STORY = "test_story.Story"
APPS = "test_apps.Apps"
# 'make test-all' must keep this class, which is its only upgrade of a running cluster with 'cluster upgrade'.
TUTORIAL = "test_tutorial.Tutorial"
OTHER_DISTRIBUTIONS = ("test_systems.Debian13", "test_systems.DebianSid")
# Only 'make soak' runs these classes. Each of their modules has another class that 'make test-all' runs.
LONG_MACHINE_TESTS = (
    *OTHER_DISTRIBUTIONS, "test_restore.RestoringTheShop", "test_setup.CreatingWithObstacles", "test_setup.UpgradingWithObstacles",
    "test_setup.OperatingFromLaptop", "test_network.Traffic", "test_network.Firewalls", "test_network.Moves", "test_network.Failovers",
    "test_machines.Rolling", "test_machines.Upgrading", "test_visitors.Visitors", "test_maintenance.Window",
    "test_window_faults.PowerCutsWhilePatching", "test_window_faults.PowerCutsWhileUpdatingImages",
    "test_hidden.WitnessAtHome", "test_hidden.InVpn",
)
# CI runs one of these for each commit, and always the tests of the gate.
CI_MIRROR_TESTS = ("rules.", "damage. likeness. versions. views.", "power_cuts. sqlite", "returns. folders.", "model.")
CI_DEMO_CASES = "user without_fuse lost_write"
# CI plays one of these for each commit, and then pulls a plug. None may take much longer than the first.
CI_STORY_STEPS = ("deploy", "failing_orders network_outage", "reboots")
# The sum of the durations of the groups with real daemons in CI.
CI_DAEMON_SECONDS = 1000
# The steps that have time limits. The applications may run on different machines, so each of the three loses power.
TIMED_STEPS = {
    STORY: "failing_orders network_outage reboots dropped_table pulled_plug replacement loss_of_all_machines",
    APPS: "pulled_plug pulled_plug pulled_plug",
}
SHORT_STEPS = {STORY: "deploy pulled_plug", APPS: "pulled_plug"}
PLANTING = dotnet.classes("Each_bug_can_be_planted")
ALL_MUTATIONS = "Category=Mutation"


def is_root_on_debian() -> bool:
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def preparation(name: str, contents: str, skip_reason: str = "") -> Job:
    return Job(name, f"tests/machines/prepare.sh out/machines {contents}", skip_reason=skip_reason)


BUILD = Job("build", "make build BUILD=-p:RunAnalyzers=false")
# A warning does not stop this build, so that one run shows all warnings and all failing tests. The job 'analyzers' fails instead.
# Files that had a warning are touched, because the compiler reports nothing about a project that is up to date.
ANALYZED_BUILD = Job(
    "build",
    """mkdir -p out; touch out/warnings.txt
    sed -nE 's|^[^/]*(/[^(]+)[(].*|\\1|p' out/warnings.txt | xargs -r -d '\\n' touch -c
    make build BUILD="-p:TreatWarningsAsErrors=false '-flp:warningsonly;logfile=out/warnings.txt'"
    """,
)
# Only this job installs packages on the host, because two runs of apt would block each other.
INSTALL = Job("install", "make needs; sh tests/machines/install.sh; sh tests/install-https.sh; tests/docker.sh out/docker" if is_root_on_debian() else "make needs")
# These jobs must pass before any test starts.
SETUP = {"ci": [INSTALL, ANALYZED_BUILD], "test-all": [INSTALL, BUILD], "soak": [INSTALL, BUILD]}
CHECKS = [
    Job("lint", "make lint", after=(INSTALL.name,)),
    Job("analyzers", "! grep warning out/warnings.txt", after=(BUILD.name,)),
    Job("docs", f"make docs PRYVD=src/pryvd/bin/{dotnet.CONFIGURATION}/net10.0/pryvd", after=(BUILD.name,)),
]
SCRIPT_TESTS = [Job("runner", "cd tests; python3 -m unittest runner.test_runner"), Job("protection-table", "tests/protection/run.py --list")]

# The native compiler runs beside the unit tests. Without the sync, the first log flushes of later tests would wait for its files.
PACKAGES = Job("packages", "make new-packages; sync", Mode.BACKGROUND, is_urgent=True)
OLD_PACKAGE = Job("old-package", "make old-package", after=(PACKAGES.name,))
QUICK_PACKAGE = Job("quick-package", "make quick-package", after=(OLD_PACKAGE.name,))
MACHINES = preparation("machine-trees", "bare images")
RELEASE = preparation("release", "released", "" if schedule.git("cat-file", "-t", PREVIOUS_RELEASE) else f"this clone lacks commit {PREVIOUS_RELEASE}")
RELEASES = Job("releases", "tests/releases.sh out/releases", after=(RELEASE.name,))
MORE_MACHINES = preparation("other-trees", "bookworm networked")
DISTRIBUTIONS = preparation("distributions", "trixie sid")
APP_IMAGES = preparation("app-images", "apps", "" if shutil.which("micromamba") else "micromamba is missing, which fetches Gitea")
PREPARATIONS = (PACKAGES, OLD_PACKAGE, QUICK_PACKAGE, MACHINES, RELEASE, RELEASES, MORE_MACHINES, DISTRIBUTIONS, APP_IMAGES)


def environment_of(tier: str) -> dict[str, str]:
    """The defaults of the variables that choose the length and the seeds of tests."""
    seed = str(schedule.commit_seed())
    common = {"PRYVD_REQUIRE_ALL": "1", "UseSharedCompilation": "true", "SIM_FIRST": seed, "CHAOS_SEED": seed}
    short = {**common, "SIM_SEEDS": "250", "SIM_MUTATIONS": "1", "SIM_MUTANT": seed, "CHAOS_MINUTES": "2"}
    long = {**common, "SIM_SEEDS": "5000", "SIM_MUTATIONS": "1", "CHAOS_MINUTES": "20", "FUZZ_SECONDS": "60", "BUSY_SECONDS": "600",
            "STANDBY_SEEDS": str(ALL_STANDBY_FAULTS)}
    return {"ci": short, "test-all": short, "soak": long}.get(tier, {})


def test_job(name: str, project: str, test_filter: str, mode: Mode = Mode.SHARED, limit: Limit | None = None) -> Job:
    return Job(name, dotnet.test(project, test_filter, name), mode, limit=limit)


def quick_jobs() -> list[Job]:
    """The smoke test mostly waits, so the tests that only compute run beside it."""
    projects = [test_job(project, project, QUICK, limit=UNIT_TESTS) for project in UNIT_PROJECTS]
    return [test_job("smoke", "EndToEnd", dotnet.classes(SMOKE_TESTS)), test_job("Simulation", "Simulation", f"({QUICK})|{PLANTING}"), *projects]


def slow_jobs(selections: Mapping[str, Selection]) -> Iterator[Job]:
    """A project without a selection runs all its slow classes."""
    slow = "Length=Slow|Category=Fuzz"
    if os.environ.get("PRYVD_REQUIRE_ALL") == "1" or (os.geteuid() == 0 and shutil.which("podman") and shutil.which("runc")):
        slow += "|Category=Containers"
    else:
        yield Job("containers", "", skip_reason="it requires root, podman and runc (make needs)")

    for project, mode in SLOW_PROJECTS.items():
        test_filter = f"{ORDINARY}&Category!=Mutation&({slow})" if project == "Simulation" else f"{ORDINARY}&({slow})"
        if select := selections.get(project):
            classes = schedule.list_classes(dotnet.assembly(project), test_filter)
            chosen = select(classes, schedule.changed_files(), schedule.commit_seed())
            if not chosen:
                continue
            test_filter += f"&({dotnet.classes(*(name + '.' for name in chosen))})"
        yield test_job(f"{project}-Slow", project, test_filter, mode)


def mutation_job(planted_bugs: str, *builds: Job) -> Job:
    """The planted bugs copy the build output, so they wait for the builds that change it."""
    mutations = dotnet.test("Simulation", planted_bugs, "mutations")
    # They get a compiler server of their own, which inherits their low priority.
    command = f"SharedCompilationId=mutations {mutations} -- xUnit.ParallelizeTestCollections=false"
    return Job("mutations", command, Mode.BACKGROUND, tuple(job.name for job in builds))


def mutation_of_commit() -> str:
    """A filter for one of the tests that plant bugs. SIM_MUTANT then selects one of its bugs."""
    files = sorted(schedule.ROOT.glob("tests/Simulation/Mutations/*.cs"))
    tests = [f"{file.stem}.{name}" for file in files for name in re.findall(r"\[MutationFact\].*?void (\w+)", file.read_text(), re.S)]
    return "FullyQualifiedName=Simulation.Mutations." + random.Random(schedule.commit_seed()).choice(tests)


def daemon_jobs(groups: Iterable[schedule.Group], limit: Limit | None = None) -> Iterator[Job]:
    """The daemons use fixed addresses, so each group gets a network namespace. The longest groups come first."""
    for group in sorted(groups, key=lambda group: -group.seconds):
        command = dotnet.in_own_network(dotnet.test("EndToEnd", group.filter, group.name))
        after = [PACKAGES.name]
        if "Upgrade" in group.name:
            after.append(RELEASES.name if group.name.endswith(".UpgradeTests-Long") else RELEASE.name)
        yield Job(group.name, f"{PACKAGED}; {command}", group.mode, tuple(after), limit)


def machine_job(test: str, mode: Mode, *after: Job, name: str = "", variables: str = "") -> Job:
    name = name or test
    command = f'cd tests/machines; {variables} /usr/bin/python3 run.py "$RESULTS/{name}.numbers" {test}'
    return Job(name, command, mode, tuple(job.name for job in (PACKAGES, *after)), MACHINE_CLUSTERS)


def demo_job(cases: str = "") -> Job:
    """The demo runs on the development build, as 'make demo' does. Its three daemons compile their code while they start."""
    return Job("demo", f"tests/demo.py {cases}", Mode.TIMED)


def costs_job(options: str) -> Job:
    """The benchmark drops all cached pages, which would slow down other jobs."""
    return Job("costs", f"{PACKAGED_FOR_SCRIPTS}; tests/Benchmarks/Costs/costs.py --without-times {options}", Mode.ALONE, (PACKAGES.name,))


def unpackaged_jobs() -> list[Job]:
    """The tests after 'make test' that need no packages and no booted machines."""
    daemons = test_job("EndToEnd", "EndToEnd", f"{ORDINARY}&FullyQualifiedName!~{SMOKE_TESTS}", Mode.ALONE)
    return [mutation_job(ALL_MUTATIONS), *slow_jobs({}), daemons]


def ci_jobs() -> Iterator[Job]:
    yield from quick_jobs()
    yield from SCRIPT_TESTS
    if not is_root_on_debian():
        yield from unpackaged_jobs()
        return
    # The native compiler needs all the time that is left at first. Later tests leave enough for the simulations.
    for job in slow_jobs(dict.fromkeys(SLOW_PROJECTS, schedule.select_changed)):
        yield dataclasses.replace(job, after=(PACKAGES.name,)) if job.mode is Mode.BACKGROUND else job
    seed = schedule.commit_seed()
    mirror_tests = schedule.turn_of(CI_MIRROR_TESTS, seed)
    yield Job("mirror", f"{PACKAGED_FOR_SCRIPTS}; CUTS=6 RETURNS=4 tests/mirror/run.py gate. {mirror_tests}", after=(PACKAGES.name,))
    yield Job("confirmations", f"{PACKAGED_FOR_SCRIPTS}; SEED={seed} ROUNDS=1 tests/mirror/confirmations.py", Mode.TIMED, (PACKAGES.name,))
    groups = schedule.select(schedule.list_groups(dotnet.assembly("EndToEnd")), int(os.environ.get("TEST_SECONDS", CI_DAEMON_SECONDS)))
    yield from daemon_jobs(groups, Limit("groups with real daemons", 3))
    changed = schedule.changed_files()
    if affected := [scenario for scenario in CI_SCENARIOS if any(file.startswith(schedule.paths_of(scenario.folders)) for file in changed)]:
        scenario = affected[seed % len(affected)]
        yield scenario_job(scenario, scenario.short)
    yield costs_job("--scale 0.02 --only move standby_reboots restore") if seed % 2 else demo_job(CI_DEMO_CASES)
    yield machine_job("test_packages", Mode.SHARED)
    yield machine_job("test_power", Mode.SHARED, MACHINES)
    yield machine_job("test_machines.Installing", Mode.SHARED, MACHINES)
    steps = schedule.turn_of(CI_STORY_STEPS, seed)
    yield machine_job(STORY, Mode.ALONE, MACHINES, RELEASE, variables=f'STEPS="${{STEPS:-{steps} pulled_plug}}"')


def machine_jobs(is_soak: bool) -> Iterator[Job]:
    listing = subprocess.check_output(["/usr/bin/python3", "run.py", "--list"], cwd="tests/machines", text=True)
    for test, *marks in map(str.split, listing.splitlines()):
        if test in TIMED_STEPS:
            needs = (MACHINES, APP_IMAGES) if test == APPS else (MACHINES,)
            steps = (TIMED_STEPS if is_soak else SHORT_STEPS)[test]
            yield machine_job(test, Mode.EXCLUSIVE, *needs, name=f"{test}-Speed", variables=f'TIME_LIMITS=1 STEPS="{steps}"')
            if is_soak:
                yield machine_job(test, Mode.ALONE, RELEASE, *needs)
            if is_soak and test == STORY:
                variables = f"STEPS=random_reboots ROUNDS=20 SEED={schedule.commit_seed()}"
                yield machine_job(test, Mode.ALONE, *needs, name=f"{test}-Reboots", variables=variables)
        elif test == TUTORIAL:
            yield machine_job(test, Mode.ALONE, MACHINES, QUICK_PACKAGE)
        elif is_soak or test not in LONG_MACHINE_TESTS:
            needs = (DISTRIBUTIONS,) if test in OTHER_DISTRIBUTIONS else (MACHINES, RELEASE, MORE_MACHINES)
            yield machine_job(test, schedule.mode_of(marks), OLD_PACKAGE, *needs)


def scenario_job(scenario: Scenario, command: str) -> Job:
    mode, variables = (Mode.EXCLUSIVE, "TIME_LIMITS=1") if scenario.checks_time_limits else (Mode.SHARED, "")
    missing = "micromamba is missing" if scenario.needs_micromamba and not shutil.which("micromamba") else ""
    return Job(scenario.name, f"{PACKAGED_FOR_SCRIPTS} {variables}\n{command}", mode, (PACKAGES.name, RELEASE.name), MACHINE_CLUSTERS, missing)


def scenario_jobs(is_soak: bool) -> Iterator[Job]:
    for scenario in SCENARIOS:
        if command := scenario.long if is_soak else scenario.short:
            yield scenario_job(scenario, command)


def suite_job(name: str, mode: Mode, skip_reason: str = "") -> Job:
    return Job(name, f"{PACKAGED}\n{SUITES[name].script(name)}", mode, (PACKAGES.name,), skip_reason=skip_reason)


def all_jobs(is_soak: bool = False) -> Iterator[Job]:
    yield from quick_jobs()
    yield from SCRIPT_TESTS
    yield from scenario_jobs(is_soak)
    yield from machine_jobs(is_soak)
    yield suite_job("pryv", Mode.ALONE, "" if os.environ.get("PRYV_CORE") else "PRYV_CORE does not name an archive of Pryv.io")
    yield demo_job()
    yield costs_job("--scale 0.1" if is_soak else "--scale 0.02 --only move standby_reboots home_loses_power restore")
    yield suite_job("deploy", Mode.TIMED)
    yield suite_job("docker", Mode.TIMED)
    yield suite_job("observers", Mode.ALONE)
    lengths = "CUTS=0 ROUNDS=20 SEEDS=3" if is_soak else ""
    mongodb = WITH_MONGODB if shutil.which("micromamba") else ""
    yield Job("mirror", f"{PACKAGED_FOR_SCRIPTS}; {mongodb} SEED={schedule.commit_seed()} {lengths} tests/mirror/run.py", after=(PACKAGES.name,))

    groups = schedule.list_groups(dotnet.assembly("EndToEnd"))
    if is_soak:
        yield Job("mirror-planted", "tests/mirror/planted.py", after=(PACKAGES.name,))
        yield Job("copies", f"{PACKAGED}; make e2e-copies MADE=1", after=(PACKAGES.name, DISTRIBUTIONS.name))
        yield Job("proxy", f"{PACKAGED}; make e2e-proxy MADE=1", after=(PACKAGES.name, DISTRIBUTIONS.name))
        yield from daemon_jobs(groups)
        yield mutation_job(ALL_MUTATIONS, PACKAGES, OLD_PACKAGE, QUICK_PACKAGE)
        yield from slow_jobs({})
    else:
        yield from daemon_jobs(schedule.short_forms(groups))
        yield mutation_job(mutation_of_commit(), PACKAGES, OLD_PACKAGE, QUICK_PACKAGE)
        yield from slow_jobs({"Simulation": schedule.select_share})


def with_preparations(jobs: list[Job]) -> list[Job]:
    """Adds the jobs that build what these jobs need."""
    for needed in reversed(PREPARATIONS):
        if needed not in jobs and any(needed.name in job.after for job in jobs):
            jobs = [needed, *jobs]
    return jobs


TIERS = {"test": quick_jobs, "test-rest": unpackaged_jobs, "ci": ci_jobs, "test-all": all_jobs, "soak": lambda: all_jobs(is_soak=True)}
