"""all.py TARGET: runs the tests of the make target test, test-rest or test-all, and continues after failures.
all.py e2e NAME: runs one suite or test class, and prints its output.

Each job writes its output to out/TARGET/JOB.log, or to the folder RESULTS, whose earlier results then count, too. With RESUME=1,
the jobs that passed in the previous run are not repeated. ONLY="NAME..." selects jobs, such as 'deploy' or 'HttpsTests-Long'.
"""

import os
import pathlib
import shutil
import signal
import subprocess
import sys
import time

from runner import jobs, schedule, suites
from runner.job_runner import CPUS, Job, JobRunner, report

LOG_LINES_OF_FAILURE = 30


def current_commit() -> str:
    return schedule.git("describe", "--always", "--dirty")


def short_name(job: Job) -> str:
    """The name without the namespace or module of the class."""
    return job.name.split(".")[-1] if job.name.startswith(("EndToEnd.", "test_")) else job.name


def select(tests: list[Job]) -> list[Job]:
    names = os.environ.get("ONLY", "").split()
    known = {short_name(job) for job in tests}
    if unknown := set(names) - known:
        sys.exit(f"There is no job {', '.join(sorted(unknown))}. The jobs are: {' '.join(sorted(known))}")
    return [job for job in tests if not names or short_name(job) in names]


class Run:
    def __init__(self, results: pathlib.Path) -> None:
        self._results = results
        max_jobs = int(os.environ.get("TEST_JOBS", 4 * CPUS))
        self._runner = JobRunner(results, max_jobs, lambda name: self._marker(name).write_text(current_commit()))

    def run(self, target: str) -> list[str]:
        """Returns the names of the jobs that failed or did not run."""
        if target == "test":
            return self._test(jobs.quick_jobs())
        if target == "test-all":
            return self._run([jobs.BUILD, jobs.INSTALL]) or self._test(list(jobs.all_jobs()))
        if os.environ.get("PRYVD_REQUIRE_ALL") == "1" and jobs.is_root_on_debian():
            return self._run([jobs.INSTALL]) or self._test(jobs.packaged_jobs())
        return self._test(jobs.unpackaged_jobs())

    def _test(self, tests: list[Job]) -> list[str]:
        needed = jobs.with_preparations([job for job in select(tests) if not self._marker(job.name).exists()])
        if jobs.PACKAGES in needed and self._is_package_current():
            needed.remove(jobs.PACKAGES)
            self._runner.passed.add(jobs.PACKAGES.name)
        return self._run(needed)

    def _run(self, needed: list[Job]) -> list[str]:
        not_started = self._runner.run(needed)
        for name in self._runner.failed:
            lines = (self._results / f"{name}.log").read_text(errors="replace").splitlines()
            print(f"\nThe end of {name}.log:", *lines[-LOG_LINES_OF_FAILURE:], sep="\n")
        return self._runner.failed + [job.name for job in not_started]

    def _marker(self, name: str) -> pathlib.Path:
        return self._results / f"{name}.passed"

    def _is_package_current(self) -> bool:
        marker, commit = self._marker(jobs.PACKAGES.name), current_commit()
        return marker.exists() and marker.read_text() == commit and not commit.endswith("-dirty")


def run_target(target: str) -> int:
    if target == "test-all":
        if not jobs.is_root_on_debian():
            sys.exit("'make test-all' requires root on Debian. 'make test test-rest' runs the tests that work on this machine.")
        os.environ.update(PRYVD_REQUIRE_ALL="1", SIM_MUTATIONS="1", UseSharedCompilation="true")
        os.environ.setdefault("SIM_SEEDS", "250")

    results = pathlib.Path(os.environ.get("RESULTS") or f"out/{target}").resolve()
    if not os.environ.get("RESULTS") and not os.environ.get("RESUME"):
        shutil.rmtree(results, ignore_errors=True)
    results.mkdir(parents=True, exist_ok=True)
    os.environ["RESULTS"] = str(results)

    # The jobs run in sessions of their own, so they end only if this process passes the signal on.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)

    started = time.monotonic()
    try:
        unfinished = Run(results).run(target)
    except KeyboardInterrupt:
        sys.exit(f"Interrupted. Continue with 'make {target} RESUME=1'.")
    report(f"Finished after {(time.monotonic() - started) / 60:.1f} minutes.")
    if unfinished:
        print("These jobs failed or could not start:", *unfinished)
        print(f"Repeat them with 'make {target} RESUME=1'.", flush=True)
    return subprocess.call([sys.executable, "tests/runner/totals.py", results, "1" if unfinished else "0"])


def main() -> int | str:
    os.chdir(schedule.ROOT)
    match sys.argv[1:]:
        case ["e2e", name]:
            os.execvp("bash", ["bash", "-euo", "pipefail", "-c", suites.find(name).script()])
        case ["test" | "test-rest" | "test-all" as target]:
            return run_target(target)
    return __doc__


if __name__ == "__main__":
    sys.exit(main())
