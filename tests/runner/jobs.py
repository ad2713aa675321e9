"""The jobs of 'make test', 'make test-rest' and 'make test-all'."""

import os
import shutil
import subprocess
from collections.abc import Iterable, Iterator

from . import dotnet, schedule
from .job_runner import CPUS, Job, Limit, Mode
from .suites import SUITES

PACKAGED = 'export PRYVD_PROGRAM="$PWD/out/machines/new/publish/pryvd"'
POSTGRES = 'PRYVD="$PWD/out/machines/new/publish/pryvd" tests/postgres/run.py'
PROJECT_STEPS = "create_with_files use_service_names clone_project set_up_backups restore_one_moment undo_migration test_restore fail_two_databases"
ADMINISTRATION_STEPS = (
    "create drop_role override_settings block_replay expire_role raise_limit stall_replication_client set_up_backups "
    "switch_without_repository restore_dropped_database"
)
POSTGRES_CASES = {
    "archive": "create set_up_backups restore_random_seconds close_gap",
    "alone": "--nodes 1 create_plain add_archive restart_with_archive restore_to_second reset_disk_with_archive roll_back_password",
    "cases": "create_with_bad_init use_pooler exceed_memory change_collation set_up_backups damage_page keep_logical_slot own_access_rules",
    "images": "create_with_wrapper upgrade",
}
PREVIOUS_RELEASE = "30206804"
# This many seeds kill every participant of a standby sync at every step.
ALL_STANDBY_FAULTS = 28
STANDBY_FAULTS = "EndToEnd.Components.StandbyFaultTests"
BOOTED_MACHINES = Limit("booted machines", CPUS)
# Each of these projects uses all CPUs by itself.
UNIT_TESTS = Limit("unit tests", 1)
UNIT_PROJECTS = ("Pryvd.Core.Tests", "Pryv.Consensus.Tests", "Pryvd.Tests")

ORDINARY = "Category!=Observers30&Category!=Systemd&Length!=Long"
QUICK = f"{ORDINARY}&Length!=Slow&Category!=Fuzz&Category!=Mutation&Category!=Containers"
SMOKE_TESTS = "EndToEnd.StoryTests"
# Its machines and containers need more than one CPU.
STORY = "test_story.Story"
APPS = "test_apps.Apps"
# The names and filters of the jobs that plant bugs.
SHORT_MUTATIONS = {"mutations": "Length!=Long"}
LONG_MUTATIONS = {"mutations-Long": "Length=Long"}

BUILD = Job("build", "make build BUILD=-p:RunAnalyzers=false")
# Only this job installs packages on the host, because two runs of apt would block each other.
INSTALL = Job("install", "make needs; sh tests/machines/install.sh; sh tests/install-https.sh; tests/docker.sh out/docker")
# Without the sync, the first log flushes of the tests would wait for these files.
PACKAGES = Job("packages", "make packages; sync")
MACHINES = Job(
    "machine-trees",
    """machines=$PWD/out/machines
    bash tests/machines/machine.sh tree "$machines/tree"
    bash tests/machines/bare.sh "$machines/tree" "$machines/bare"
    """,
)
STORY_FILES = Job(
    "story-files",
    "bash tests/machines/story/prepare.sh out/machines; install -D out/machines/released/publish/pryvd out/releases/0.7/pryvd",
    after=(MACHINES.name,),
)
RELEASES = Job("releases", "tests/releases.sh out/releases", after=(STORY_FILES.name,))
MORE_MACHINES = Job(
    "other-trees",
    """machines=$PWD/out/machines
    for suite in bookworm trixie sid; do bash tests/machines/machine.sh tree "$machines/$suite" $suite; done
    bash tests/machines/networked.sh "$machines/tree" "$machines/networked"
    """,
    after=(MACHINES.name,),
)
APP_IMAGES = Job("app-images", "bash tests/machines/apps/images.sh out/machines/apps")
PREPARATIONS = (PACKAGES, MACHINES, STORY_FILES, RELEASES, MORE_MACHINES, APP_IMAGES)


def is_root_on_debian() -> bool:
    return os.geteuid() == 0 and shutil.which("apt-get") is not None


def test_job(name: str, project: str, test_filter: str, mode: Mode = Mode.SHARED, limit: Limit | None = None) -> Job:
    return Job(name, dotnet.test(project, test_filter, name), mode, limit=limit)


def quick_jobs() -> list[Job]:
    """The smoke test mostly waits, so the tests that only compute run beside it."""
    projects = [test_job(project, project, QUICK, limit=UNIT_TESTS) for project in UNIT_PROJECTS]
    return [test_job("smoke", "EndToEnd", dotnet.classes(SMOKE_TESTS)), test_job("Simulation", "Simulation", QUICK), *projects]


def slow_jobs(planted_bugs: dict[str, str], *builds: Job) -> Iterator[Job]:
    """The planted bugs copy the build output, so they wait for the builds that change it."""
    slow = "Length=Slow|Category=Fuzz"
    if os.environ.get("PRYVD_REQUIRE_ALL") == "1" or (os.geteuid() == 0 and shutil.which("podman") and shutil.which("runc")):
        slow += "|Category=Containers"
    else:
        print("ContainerDriverTests are skipped: they require root, podman and runc (make needs).")
    for project in UNIT_PROJECTS:
        yield test_job(f"{project}-Slow", project, f"{ORDINARY}&({slow})", Mode.ALONE)

    # The planted bugs get a compiler server of their own, which inherits their low priority.
    for name, test_filter in planted_bugs.items():
        mutations = dotnet.test("Simulation", f"Category=Mutation&{test_filter}", name)
        command = f"SharedCompilationId=mutations {mutations} -- xUnit.ParallelizeTestCollections=false"
        yield Job(name, command, Mode.BACKGROUND, tuple(job.name for job in builds))
    yield test_job("Simulation-Slow", "Simulation", f"{ORDINARY}&Category!=Mutation&({slow})", Mode.BACKGROUND)


def daemon_jobs(groups: Iterable[schedule.Group], limit: Limit | None = None) -> Iterator[Job]:
    """The daemons use fixed addresses, so each group gets a network namespace. The longest groups come first."""
    for group in sorted(groups, key=lambda group: -group.seconds):
        command = dotnet.in_own_network(dotnet.test("EndToEnd", group.filter, group.name))
        after = [PACKAGES.name]
        if "Upgrade" in group.name:
            after.append(RELEASES.name if group.name.endswith(".UpgradeTests-Long") else STORY_FILES.name)
        yield Job(group.name, f"{PACKAGED}; {command}", group.mode, tuple(after), limit)


def machine_job(name: str, mode: Mode, *after: Job) -> Job:
    command = f'cd tests/machines; /usr/bin/python3 run.py "$RESULTS" {name}'
    return Job(name, command, mode, tuple(job.name for job in (PACKAGES, *after)), BOOTED_MACHINES)


def unpackaged_jobs() -> list[Job]:
    """The rest of the tests on a machine that cannot build packages and boot machines."""
    return [*slow_jobs(SHORT_MUTATIONS | LONG_MUTATIONS), test_job("EndToEnd", "EndToEnd", f"{ORDINARY}&FullyQualifiedName!~{SMOKE_TESTS}", Mode.ALONE)]


def packaged_jobs() -> list[Job]:
    """The rest of the tests in CI. TEST_SECONDS limits the groups with real daemons, and TEST_MACHINES the booted machines."""
    groups = schedule.list_groups(dotnet.assembly("EndToEnd"))
    if budget := os.environ.get("TEST_SECONDS"):
        groups = schedule.select(groups, int(budget))
    machines = [f"test_machines.{name}" for name in os.environ.get("TEST_MACHINES", "").split()] or ["test_machines"]
    jobs = [
        *daemon_jobs(groups, Limit("groups with real daemons", 2)),
        machine_job("test_story", Mode.ALONE, STORY_FILES),
        machine_job("test_packages", Mode.ALONE),
        *(machine_job(name, Mode.ALONE, MACHINES) for name in machines),
        *slow_jobs(SHORT_MUTATIONS, PACKAGES),
    ]
    if shutil.which("micromamba"):
        jobs.append(machine_job(APPS, Mode.ALONE, STORY_FILES, APP_IMAGES))
    else:
        print("Gitea and WordPress are skipped, because micromamba is missing. It fetches Gitea.")
    if schedule.git("cat-file", "-t", PREVIOUS_RELEASE):
        return jobs
    print(f"The story and the upgrade tests are skipped, because this clone lacks commit {PREVIOUS_RELEASE}.")
    return [job for job in jobs if {STORY_FILES.name, RELEASES.name}.isdisjoint(job.after)]


def all_jobs() -> Iterator[Job]:
    yield from quick_jobs()
    listing = subprocess.check_output(["/usr/bin/python3", "run.py", "--list"], cwd="tests/machines", text=True)
    for name, *marks in map(str.split, listing.splitlines()):
        if name == APPS:
            yield machine_job(name, Mode.ALONE, STORY_FILES, APP_IMAGES)
        else:
            yield machine_job(name, Mode.ALONE if name == STORY else schedule.mode_of(marks), STORY_FILES, MORE_MACHINES)
    for name, mode in (("deploy", Mode.ALONE), ("docker", Mode.SHARED), ("observers", Mode.ALONE)):
        yield Job(name, f"{PACKAGED}\n{SUITES[name].script(name)}", mode, (PACKAGES.name,))
    yield Job("postgres", POSTGRES, Mode.ALONE, (PACKAGES.name,))
    yield Job("postgres-administration", f"{POSTGRES} {ADMINISTRATION_STEPS}", Mode.ALONE, (PACKAGES.name,))
    yield Job("postgres-projects", f"{POSTGRES} {PROJECT_STEPS}", Mode.ALONE, (PACKAGES.name,))
    checks = "create report_idle full_connections hung_engines hung_postmaster"
    yield Job("postgres-checks", f"{POSTGRES} {checks}", Mode.ALONE, (PACKAGES.name,))
    for name, steps in POSTGRES_CASES.items():
        yield Job(f"postgres-{name}", f"{POSTGRES} {steps}", Mode.ALONE, (PACKAGES.name,))
    on_docker = f'tests/docker.sh out/docker; PATH="$PWD/out/docker:$PATH" ENGINE=docker {POSTGRES}'
    yield Job("postgres-user", f"{on_docker} create_with_own_user cut_primary", Mode.ALONE, (PACKAGES.name,))
    for name in ("years", "crowd"):
        yield Job(name, f'export PRYVD="$PWD/out/machines/new/publish/pryvd"\n{SUITES[name].script()}', Mode.ALONE, (PACKAGES.name,))
    yield Job("copies", f"{PACKAGED}; make e2e-copies MADE=1", after=(PACKAGES.name, MORE_MACHINES.name))

    groups = schedule.list_groups(dotnet.assembly("EndToEnd"))
    for job in sorted(daemon_jobs(groups), key=lambda job: job.name != STANDBY_FAULTS):
        seeds = f"export STANDBY_SEEDS=${{STANDBY_SEEDS:-{ALL_STANDBY_FAULTS}}}; " if job.name == STANDBY_FAULTS else ""
        yield Job(job.name, seeds + job.command, job.mode, job.after)
    yield from slow_jobs(SHORT_MUTATIONS | LONG_MUTATIONS, PACKAGES)


def with_preparations(jobs: list[Job]) -> list[Job]:
    """Adds the jobs that build what these jobs need."""
    for preparation in reversed(PREPARATIONS):
        if any(preparation.name in job.after for job in jobs):
            jobs = [preparation, *jobs]
    return jobs
