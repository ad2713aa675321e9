"""Runs shell commands in parallel, as many as the CPUs can serve.

Tests with real daemons mostly wait, but time out when they get too little CPU time. A fixed number of parallel jobs therefore
either leaves the CPUs idle or fails tests. This runner starts another job only while the CPUs have time to spare.
"""

import collections
import contextlib
import enum
import os
import pathlib
import signal
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass

from .records import Outcome, Records

SAMPLE_SECONDS = 0.5
# The CPU usage is averaged over this time. A new job also gets this long to show its load before the next one starts.
LOAD_WINDOW_SECONDS = 6
MAX_CPU_USAGE = 0.85
CPUS = os.cpu_count() or 1
CGROUPS = pathlib.Path("/sys/fs/cgroup")
# The time in which an interrupted job must clean up.
STOP_SECONDS = 60
LOG_LINES_OF_FAILURE = 30


class Mode(enum.Enum):
    SHARED = enum.auto()
    # Measures time or counts failed requests. Until it ends, no more jobs run than there are CPUs, apart from background jobs.
    TIMED = enum.auto()
    # Needs all CPUs. Only background jobs run beside it.
    ALONE = enum.auto()
    # Checks time limits. Nothing runs beside it.
    EXCLUSIVE = enum.auto()
    # Needs only CPU time, and gets what the other jobs leave over.
    BACKGROUND = enum.auto()


@dataclass(frozen=True)
class Limit:
    """At most `max_jobs` of the jobs that share this limit run at the same time."""

    name: str
    max_jobs: int


@dataclass(frozen=True)
class Job:
    name: str
    command: str
    mode: Mode = Mode.SHARED
    # The names of the jobs that must have passed before this one starts.
    after: tuple = ()
    limit: Limit | None = None
    # Why the job cannot run on this machine, or empty.
    skip_reason: str = ""
    # Other jobs wait for this one, so it gets a full share of the CPUs even in the background.
    is_urgent: bool = False


@dataclass(frozen=True)
class Stage:
    """Jobs that can be listed only when the jobs named in `after` have passed."""

    after: tuple[str, ...]
    list_jobs: Callable[[], list[Job]]


class CpuUsage:
    """The share of recent CPU time that was used, not counting processes with a low priority."""

    def __init__(self):
        self._samples = collections.deque(maxlen=int(LOAD_WINDOW_SECONDS / SAMPLE_SECONDS) + 1)

    def sample(self):
        ticks = [int(field) for field in pathlib.Path("/proc/stat").read_text().split()[1:9]]
        _, nice, _, idle, iowait, *_ = ticks
        self._samples.append((sum(ticks), nice + idle + iowait))
        total, spare = (last - first for first, last in zip(self._samples[0], self._samples[-1]))
        return 1 - spare / total if total else 0


class RunningJob:
    def __init__(self, job: Job, log: pathlib.Path) -> None:
        self.job = job
        self.started = time.monotonic()
        # With a control group per job, a job with hundreds of processes cannot starve the others. Only version 1 is used,
        # because the tree of version 2 belongs to systemd.
        self._cgroups = {name: CGROUPS / name / f"pryvd-tests-{job.name}" for name in ("cpu", "cpuacct") if os.access(CGROUPS / name / "tasks", os.W_OK)}
        for cgroup in self._cgroups.values():
            cgroup.mkdir(exist_ok=True)
        if "cpu" in self._cgroups:
            (self._cgroups["cpu"] / "cpu.shares").write_text("50" if job.mode is Mode.BACKGROUND and not job.is_urgent else "1024")
        self._cpu_at_start = self._cgroup_cpu_seconds()
        self.cpu_seconds = 0.0
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", job.command],
                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True, preexec_fn=self._set_priority)

    def _set_priority(self) -> None:
        for cgroup in self._cgroups.values():
            (cgroup / "cgroup.procs").write_text(str(os.getpid()))
        if self.job.mode is Mode.BACKGROUND:
            os.nice(19)

    def _cgroup_cpu_seconds(self) -> float:
        """Unlike the time of the child processes, this includes daemons and booted machines."""
        return int((self._cgroups["cpuacct"] / "cpuacct.usage").read_text()) / 1e9 if "cpuacct" in self._cgroups else 0

    def has_ended(self) -> bool:
        before = os.times()
        if self.process.poll() is None:
            return False
        after = os.times()
        of_children = after.children_user + after.children_system - before.children_user - before.children_system
        self.cpu_seconds = max(of_children, self._cgroup_cpu_seconds() - self._cpu_at_start)
        return True

    def send(self, number: signal.Signals) -> None:
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, number)

    def wait(self) -> None:
        try:
            self.process.wait(STOP_SECONDS)
        except subprocess.TimeoutExpired:
            self.send(signal.SIGKILL)
            self.process.wait()
        # Container engines leave groups below the job's. A group with a compiler server stays, and the next run reuses it.
        for cgroup in self._cgroups.values():
            for folder, _, _ in os.walk(cgroup, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


class JobRunner:
    def __init__(self, records: Records, max_jobs: int, timeout_seconds: float) -> None:
        self.passed: set[str] = set()
        self._not_passed: set[str] = set()
        self._records = records
        self._max_jobs = max_jobs
        self._timeout_seconds = timeout_seconds
        self._running: list[RunningJob] = []
        self._last_start = 0.0

    def run(self, jobs: list[Job], next_stage: Stage | None = None) -> None:
        """Starts the jobs in the given order as far as possible."""
        waiting = list(jobs)
        usage = CpuUsage()
        try:
            while True:
                self._collect_finished()
                if next_stage and self.passed.issuperset(next_stage.after):
                    waiting += next_stage.list_jobs()
                    next_stage = None
                while skipped := next(filter(self._skip_reason, waiting), None):
                    waiting.remove(skipped)
                    self._skip(skipped)
                if job := self._next(waiting, usage.sample()):
                    waiting.remove(job)
                    self._start(job)
                if not self._running:
                    assert not waiting, f"{waiting[0].name} waits for a job that is not part of this run"
                    return
                time.sleep(SAMPLE_SECONDS)
        finally:
            for running in self._running:
                running.send(signal.SIGINT)
            for running in self._running:
                running.wait()

    def _skip_reason(self, job: Job) -> str:
        missing = self._not_passed.intersection(job.after)
        return f"it needs {min(missing)}" if missing else job.skip_reason

    def _skip(self, job: Job) -> None:
        report(f"{job.name}: skipped, because {self._skip_reason(job)}")
        self._not_passed.add(job.name)
        self._records.begin(job.name)
        self._records.add(job.name, Outcome.SKIPPED)

    def _next(self, waiting, cpu_usage):
        active = [running.job for running in self._running]
        jobs_per_limit = collections.Counter(job.limit for job in active if job.limit)
        exhausted = {limit for limit, count in jobs_per_limit.items() if count >= limit.max_jobs}
        ready = [job for job in waiting if self.passed.issuperset(job.after) and job.limit not in exhausted]

        def first(mode):
            return next((job for job in ready if job.mode is mode), None)

        foreground = [job for job in active if job.mode is not Mode.BACKGROUND]
        modes = {job.mode for job in foreground}
        if Mode.EXCLUSIVE in modes:
            return None
        if not active and all(job.mode is Mode.EXCLUSIVE for job in ready):
            return first(Mode.EXCLUSIVE)
        if len(active) - len(foreground) < CPUS and first(Mode.BACKGROUND):
            return first(Mode.BACKGROUND)
        if not foreground:
            return first(Mode.SHARED) or first(Mode.TIMED) or first(Mode.ALONE)
        if Mode.ALONE in modes:
            return None

        # Timed jobs come after the shared ones, which would otherwise be held to one per CPU.
        has_shared_jobs = any(job.mode is Mode.SHARED for job in waiting)
        if Mode.TIMED in modes or not has_shared_jobs:
            return (first(Mode.SHARED) or first(Mode.TIMED)) if len(foreground) < CPUS else None
        has_room = (
            len(foreground) < self._max_jobs
            and cpu_usage < MAX_CPU_USAGE
            and time.monotonic() - self._last_start >= LOAD_WINDOW_SECONDS
        )
        return first(Mode.SHARED) if has_room else None

    def _start(self, job):
        report(f"{job.name}: started")
        self._records.begin(job.name)
        self._running.append(RunningJob(job, self._records.log_of(job.name)))
        self._last_start = time.monotonic()

    def _collect_finished(self) -> None:
        for running in list(self._running):
            if running.has_ended():
                self._finish(running, has_passed=running.process.returncode == 0)
            elif time.monotonic() - running.started > self._timeout_seconds:
                report(f"{running.job.name}: timed out")
                running.send(signal.SIGINT)
                self._finish(running, has_passed=False)

    def _finish(self, running: RunningJob, has_passed: bool) -> None:
        self._running.remove(running)
        running.wait()
        name, seconds = running.job.name, round(time.monotonic() - running.started)
        self._records.add(name, Outcome.PASSED if has_passed else Outcome.FAILED, seconds, round(running.cpu_seconds))
        if has_passed:
            report(f"{name}: passed in {seconds} s, with {running.cpu_seconds:.0f} s of CPU time")
            self.passed.add(name)
            return
        self._not_passed.add(name)
        log = self._records.log_of(name)
        lines = log.read_text(errors="replace").splitlines()[-LOG_LINES_OF_FAILURE:]
        report("\n    ".join([f"{name}: FAILED after {seconds} s. The end of {os.path.relpath(log)}:", *lines]))


def report(line):
    print(time.strftime("%H:%M:%S"), line, flush=True)
