"""all.py CONFIGURATION: runs every test that needs no outside archive, and continues after failures. 'make test-all' calls this script.

Each job writes its output to out/test-all/JOB.log. With RESUME=1, the tests that passed in the previous run are not repeated.
ONLY="NAME..." selects jobs by their names, such as 'deploy', 'Upgrading' or 'HttpsTests-Long'.
"""

import os
import shlex
import shutil
import signal
import subprocess
import sys
import time

import schedule
from job_runner import Job, JobRunner, Limit, Mode, report

CONFIGURATION = sys.argv[1]
RESULTS = schedule.ROOT / "out/test-all"
MACHINES = schedule.ROOT / "out/machines"
PUBLISHED = f"PRYVD_PROGRAM={shlex.quote(str(MACHINES))}/new/publish/pryvd"
# This many seeds kill every participant of a standby sync at every step.
ALL_STANDBY_FAULTS = 28
STANDBY_FAULTS = "EndToEnd.Components.StandbyFaultTests"
UNIT_TESTS = Limit("unit tests", 1)
BOOTED_MACHINES = Limit("booted machines", os.cpu_count())

# Only this job installs packages on the host, because two runs of apt would block each other.
INSTALL = Job("install", "make needs; sh tests/machines/install.sh; sh tests/install-https.sh; tests/docker.sh out/docker")
BUILD = Job("build", "make build BUILD=-p:RunAnalyzers=false")
PACKAGES = Job("packages", "make packages")
RELEASES = Job("releases", "tests/releases.sh out/releases")
TREES = Job(
    "trees",
    """machines=$PWD/out/machines
    for suite in bookworm trixie sid; do bash tests/machines/machine.sh tree "$machines/$suite" $suite; done
    bash tests/machines/machine.sh tree "$machines/tree"
    bash tests/machines/bare.sh "$machines/tree" "$machines/bare"
    bash tests/machines/networked.sh "$machines/tree" "$machines/networked"
    bash tests/machines/story/prepare.sh "$machines"
    """,
)


def assembly(project):
    return f"tests/{project}/bin/{CONFIGURATION}/net10.0/{project}.dll"


def dotnet_test(project, test_filter, name):
    logger = f"trx;LogFileName={name}.trx"
    return shlex.join(["dotnet", "test", "--nologo", assembly(project), "--filter", test_filter, "--logger", logger, "--results-directory", str(RESULTS)])


def in_own_network(command):
    return "unshare --net bash -c " + shlex.quote(f"ip link set lo up && {command}")


def unit_test_command(name):
    """A part of tests/run.sh. It gets its own folder, because it fails if any result in the folder is a failure."""
    return f'RESULTS="$RESULTS/{name}" bash tests/run.sh {CONFIGURATION} {name}'


def unit_jobs():
    # The planted bugs get a compiler server of their own, which inherits their low priority.
    mutations = dotnet_test("Simulation", "Category=Mutation", "mutations") + " -- xUnit.ParallelizeTestCollections=false"
    return [
        Job("quick", unit_test_command("quick"), limit=UNIT_TESTS),
        Job("slow", unit_test_command("slow"), limit=UNIT_TESTS),
        Job("mutations", f"SIM_MUTATIONS=1 SharedCompilationId=mutations {mutations}", Mode.BACKGROUND, after=(PACKAGES.name,)),
    ]


def daemon_jobs():
    """The longest come first. With all seeds, that is the test of standby faults."""
    groups = schedule.list_groups(assembly("EndToEnd"))
    for group in sorted(groups, key=lambda group: (group.name != STANDBY_FAULTS, -group.seconds)):
        variables = PUBLISHED
        if group.name == STANDBY_FAULTS:
            variables += f" STANDBY_SEEDS=${{STANDBY_SEEDS:-{ALL_STANDBY_FAULTS}}}"
        command = f"{variables} {in_own_network(dotnet_test('EndToEnd', group.filter, group.name))}"
        after = (PACKAGES.name, RELEASES.name) if "Upgrade" in group.name else (PACKAGES.name,)
        yield Job(group.name, command, Mode.ALONE if group.is_alone else Mode.SHARED, after)


def machine_jobs():
    listing = subprocess.run(["/usr/bin/python3", "run.py", "--list"], cwd="tests/machines", stdout=subprocess.PIPE, text=True, check=True)
    for name, *marks in map(str.split, listing.stdout.splitlines()):
        command = f'cd tests/machines; /usr/bin/python3 run.py "$RESULTS" {name}'
        yield Job(name, command, Mode.ALONE if schedule.ALONE in marks else Mode.SHARED, (PACKAGES.name, TREES.name), limit=BOOTED_MACHINES)


def suite_jobs():
    def suite(name, **more):
        return Job(name, f"REPORT={name} {PUBLISHED} tests/e2e.sh {name}", after=(PACKAGES.name,), **more)

    return [
        suite("deploy", mode=Mode.ALONE),
        suite("docker"),
        suite("observers", mode=Mode.ALONE),
        Job("copies", f"{PUBLISHED} make e2e-copies MADE=1", after=(PACKAGES.name, TREES.name)),
    ]


def marker(name):
    return RESULTS / f"{name}.passed"


def current_commit():
    return schedule.git("describe", "--always", "--dirty")


def mark_passed(name):
    marker(name).write_text(current_commit() + "\n")


def is_package_current():
    """Whether the previous run built the packages from this commit, and no file has changed since."""
    commit = current_commit()
    return marker(PACKAGES.name).exists() and marker(PACKAGES.name).read_text().strip() == commit and not commit.endswith("-dirty")


def remove_results(name):
    """Removes what an earlier attempt of the job has left, so that its tests are not counted twice."""
    shutil.rmtree(RESULTS / name, ignore_errors=True)
    for pattern in (f"{name}.trx", f"{name}.numbers", f"{name}-_*.trx", f"{name}-[0-9]*.trx"):
        for path in RESULTS.glob(pattern):
            path.unlink()


def short_name(job):
    """The name without the namespace or module of the class."""
    return job.name.split(".")[-1]


def select(jobs, names):
    """Returns the jobs with these short names, or all jobs if there are no names."""
    unknown = set(names) - {short_name(job) for job in jobs}
    if unknown:
        known = sorted(short_name(job) for job in jobs)
        sys.exit(f"There is no job {', '.join(sorted(unknown))}. The jobs are: {' '.join(known)}")
    return [job for job in jobs if not names or short_name(job) in names]


def run_all():
    """Returns the names of the jobs that failed or did not run."""
    runner = JobRunner(RESULTS, int(os.environ.get("TEST_JOBS", 4 * os.cpu_count())), mark_passed)
    runner.run([BUILD, INSTALL])
    if runner.failed:
        return runner.failed

    # The scripts for trees and releases check for themselves what is up to date.
    for job in [TREES, RELEASES] + ([] if is_package_current() else [PACKAGES]):
        marker(job.name).unlink(missing_ok=True)
    tests = [*unit_jobs(), *machine_jobs(), *suite_jobs(), *daemon_jobs()]
    jobs = [PACKAGES, TREES, RELEASES, *select(tests, os.environ.get("ONLY", "").split())]
    runner.passed.update(job.name for job in jobs if marker(job.name).exists())
    jobs = [job for job in jobs if job.name not in runner.passed]
    report(f"{len(jobs)} jobs to run")
    for job in jobs:
        remove_results(job.name)
    not_started = runner.run(jobs)
    return runner.failed + [job.name for job in not_started]


def main():
    if os.geteuid() != 0 or not shutil.which("apt-get"):
        sys.exit("'make test-all' requires root on Debian. 'make test test-rest' runs the tests that work on this machine.")

    os.chdir(schedule.ROOT)
    os.environ.update(CONFIGURATION=CONFIGURATION, RESULTS=str(RESULTS), PRYVD_REQUIRE_ALL="1", UseSharedCompilation="true")
    os.environ.setdefault("SIM_SEEDS", "250")
    for variable in ("TEST_SECONDS", "TEST_MACHINES", "SIM_MUTATIONS"):
        os.environ.pop(variable, None)
    if not os.environ.get("RESUME"):
        shutil.rmtree(RESULTS, ignore_errors=True)
    RESULTS.mkdir(parents=True, exist_ok=True)

    # The jobs run in sessions of their own, so they end only if this process passes the signal on.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)

    started = time.monotonic()
    try:
        unfinished = run_all()
    except KeyboardInterrupt:
        sys.exit("Interrupted. Continue with 'make test-all RESUME=1'.")
    report(f"Finished after {int(time.monotonic() - started) // 60} minutes.")
    if unfinished:
        print("These jobs failed or could not start:", *unfinished)
        print("Repeat them with 'make test-all RESUME=1'.", flush=True)
    return subprocess.run([sys.executable, "tests/totals.py", RESULTS, "1" if unfinished else "0"], check=False).returncode


if __name__ == "__main__":
    sys.exit(main())
