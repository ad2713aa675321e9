"""all.py TIER: runs the jobs of test, test-rest, ci, test-all or soak, and continues after failures.
all.py e2e NAME: runs one suite or test class, and prints its output.
all.py durations FOLDER: copies the times of the run in FOLDER to tests/EndToEnd/schedule.txt.

Each job writes its output to out/TIER/JOB.log, or to the folder RESULTS, whose earlier results then count, too. With RESUME=1,
the jobs that passed in the previous run are not repeated. ONLY="NAME..." runs only these jobs, such as 'deploy' or
'HttpsTests-Long'. The packages are built again for each commit, unless MADE=1.
"""

import dataclasses
import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from runner import jobs, schedule, suites, totals
from runner.job_runner import CPUS, Job, JobRunner, Stage, report
from runner.records import Outcome, Records

# A job that hangs must not use up the time of the whole CI run.
CI_JOB_TIMEOUT_SECONDS = 45 * 60


def short_name(name: str) -> str:
    """The name without the namespace or module of the class."""
    return name.split(".")[-1] if name.startswith(("EndToEnd.", "test_")) else name


class Run:
    def __init__(self, tier: str, results: pathlib.Path) -> None:
        self._tier = tier
        # These variables are removed, because they also have a meaning for the make targets that jobs run.
        self._only = {short_name(name) for name in os.environ.pop("ONLY", "").split()}
        self._keeps_packages = bool(os.environ.pop("MADE", ""))
        os.environ.pop("MAKEFLAGS", None)
        self.records = Records(results, schedule.git("describe", "--always", "--dirty"))
        max_jobs = int(os.environ.get("TEST_JOBS", 4 * CPUS))
        self._runner = JobRunner(self.records, max_jobs, CI_JOB_TIMEOUT_SECONDS if tier == "ci" else float("inf"))

    def run(self) -> None:
        """The tests with real daemons can be listed only after the build, so a run has two stages."""
        setup = jobs.SETUP.get(self._tier, [])
        checks = jobs.CHECKS if self._tier == "ci" else []
        first = setup + [job for job in checks if not self._only or job.name in self._only]
        if setup and not self._only and jobs.is_root_on_debian():
            # The build leaves a CPU idle for much of its time.
            first += [dataclasses.replace(job, after=(jobs.INSTALL.name,)) for job in (jobs.MACHINES, jobs.RELEASE)]
        self._runner.run(first, Stage(tuple(job.name for job in setup), lambda: self._list_tests({job.name for job in first})))

    def _list_tests(self, first_stage: set[str]) -> list[Job]:
        tests = list(jobs.TIERS[self._tier]())
        known = first_stage | {short_name(job.name) for job in jobs.with_preparations(tests)}
        if unknown := self._only - known:
            sys.exit(f"There is no job {', '.join(sorted(unknown))}. The jobs are: {' '.join(sorted(known))}")
        needed = jobs.with_preparations([job for job in jobs.with_preparations(tests) if self._is_wanted(job)])
        self._runner.passed.update(job.name for job in needed if self._is_current_package(job))
        return [job for job in needed if job.name not in self._runner.passed | first_stage]

    def _is_wanted(self, job: Job) -> bool:
        if self._only:
            return short_name(job.name) in self._only
        return job not in jobs.PREPARATIONS and not self.records.has_passed(job.name)

    def _is_current_package(self, job: Job) -> bool:
        return job in (jobs.PACKAGES, jobs.OLD_PACKAGE, jobs.QUICK_PACKAGE) and (self._keeps_packages or self.records.is_current(job.name))


def run_tier(tier: str) -> int:
    if tier in ("test-all", "soak") and not jobs.is_root_on_debian():
        sys.exit(f"'make {tier}' requires root on Debian. 'make test test-rest' runs the tests that work on this machine.")
    for name, value in jobs.environment_of(tier).items():
        os.environ.setdefault(name, value)

    results = pathlib.Path(os.environ.get("RESULTS") or f"out/{tier}").resolve()
    if not any(map(os.environ.get, ("RESULTS", "RESUME", "ONLY"))):
        shutil.rmtree(results, ignore_errors=True)
    results.mkdir(parents=True, exist_ok=True)
    os.environ["RESULTS"] = str(results)

    # The jobs run in sessions of their own, so they end only if this process passes the signal on.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)

    command = ".ci/run" if tier == "ci" else f"make {tier}"
    started = time.monotonic()
    run = Run(tier, results)
    try:
        run.run()
    except KeyboardInterrupt:
        sys.exit(f"Interrupted. Continue with 'RESUME=1 {command}'.")
    report(f"Finished after {(time.monotonic() - started) / 60:.1f} minutes.")
    if any(record.outcome == Outcome.FAILED for record in run.records.latest.values()):
        print(f"Repeat the failed jobs with 'RESUME=1 {command}', or one of them with 'ONLY=NAME {command}'.")
    return totals.print_summary(results, run.records.latest)


def enter_own_mount_namespace() -> None:
    """Restarts this script, so that the machine never sees what the tests mount, even if they are killed."""
    if os.environ.get("TEST_MOUNT_NAMESPACE") or not shutil.which("unshare"):
        return
    # A user who may not create the namespace may not mount either.
    if subprocess.run(["unshare", "--mount", "true"], stderr=subprocess.DEVNULL).returncode == 0:
        os.execvpe("unshare", ["unshare", "--mount", sys.executable, *sys.argv], {**os.environ, "TEST_MOUNT_NAMESPACE": "1"})


def main() -> int | str:
    enter_own_mount_namespace()
    os.chdir(schedule.ROOT)
    match sys.argv[1:]:
        case ["e2e", name]:
            os.execvp("bash", ["bash", "-euo", "pipefail", "-c", suites.find(name).script()])
        case ["durations", folder]:
            records = Records(pathlib.Path(folder), commit="").all
            passed = {name: record for name, record in records.items() if record.outcome == Outcome.PASSED}
            schedule.write_durations({short_name(name): record.seconds for name, record in passed.items() if name.startswith("EndToEnd.")})
            return 0
        case [tier] if tier in jobs.TIERS:
            return run_tier(tier)
    return __doc__


if __name__ == "__main__":
    sys.exit(main())
