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
from dataclasses import dataclass

SAMPLE_SECONDS = 0.5
# The CPU usage is averaged over this time. A new job also gets this long to show its load before the next one starts.
LOAD_WINDOW_SECONDS = 6
MAX_CPU_USAGE = 0.85
CPUS = os.cpu_count() or 1
CPU_CGROUP = pathlib.Path("/sys/fs/cgroup/cpu")


class Mode(enum.Enum):
    SHARED = enum.auto()
    # Measures time or counts failed requests. Until it ends, no more jobs run than there are CPUs, apart from background jobs.
    TIMED = enum.auto()
    # Needs all CPUs. Only background jobs run beside it.
    ALONE = enum.auto()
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
    def __init__(self, job, log):
        self.job = job
        self.started = time.monotonic()
        self._cgroup = self._create_cgroup()
        with log.open("w") as output:
            self.process = subprocess.Popen(
                ["bash", "-euo", "pipefail", "-c", job.command],
                stdin=subprocess.DEVNULL, stdout=output, stderr=subprocess.STDOUT, start_new_session=True, preexec_fn=self._set_priority)

    def _create_cgroup(self):
        """With a control group per job, a job with hundreds of processes cannot starve the others. Only version 1 is used,
        because the tree of version 2 belongs to systemd. The background jobs share one group."""
        if not os.access(CPU_CGROUP / "cpu.shares", os.W_OK):
            return None
        is_background = self.job.mode is Mode.BACKGROUND
        cgroup = CPU_CGROUP / f"pryvd-tests-{'background' if is_background else self.job.name}"
        cgroup.mkdir(exist_ok=True)
        (cgroup / "cpu.shares").write_text("100" if is_background else "1024")
        return cgroup

    def _set_priority(self):
        if self._cgroup:
            (self._cgroup / "cgroup.procs").write_text(str(os.getpid()))
        if self.job.mode is Mode.BACKGROUND:
            os.nice(19)

    def interrupt(self):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(self.process.pid, signal.SIGINT)

    def wait(self):
        self.process.wait()
        if self._cgroup:
            # Container engines leave groups below the job's. A group with a compiler server stays, and the next run reuses it.
            for folder, _, _ in os.walk(self._cgroup, topdown=False):
                with contextlib.suppress(OSError):
                    os.rmdir(folder)


class JobRunner:
    """Writes the output of each job to FOLDER/NAME.log."""

    def __init__(self, folder, max_jobs, on_passed):
        self.passed = set()
        self.failed = []
        self._folder = folder
        self._max_jobs = max_jobs
        self._on_passed = on_passed
        self._running = []
        self._last_start = 0

    def run(self, jobs):
        """Starts the jobs in the given order as far as possible. Returns those that never started because another one failed."""
        waiting = list(jobs)
        usage = CpuUsage()
        try:
            while True:
                self._collect_finished()
                job = self._next(waiting, usage.sample())
                if job:
                    waiting.remove(job)
                    self._start(job)
                elif not self._running:
                    return waiting
                time.sleep(SAMPLE_SECONDS)
        finally:
            for running in self._running:
                running.interrupt()
            for running in self._running:
                running.wait()

    def _next(self, waiting, cpu_usage):
        active = [running.job for running in self._running]
        jobs_per_limit = collections.Counter(job.limit for job in active if job.limit)
        exhausted = {limit for limit, count in jobs_per_limit.items() if count >= limit.max_jobs}
        ready = [job for job in waiting if self.passed.issuperset(job.after) and job.limit not in exhausted]

        def first(mode):
            return next((job for job in ready if job.mode is mode), None)

        foreground = [job for job in active if job.mode is not Mode.BACKGROUND]
        modes = {job.mode for job in foreground}
        if len(active) - len(foreground) < CPUS and first(Mode.BACKGROUND):
            return first(Mode.BACKGROUND)
        if not foreground:
            return first(Mode.SHARED) or first(Mode.TIMED) or first(Mode.ALONE)
        if Mode.ALONE in modes:
            return None

        # Timed jobs come after the shared ones, which would otherwise be held to one per CPU.
        has_shared_jobs = any(job.mode is Mode.SHARED for job in waiting if not set(job.after) & set(self.failed))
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
        self._running.append(RunningJob(job, self._folder / f"{job.name}.log"))
        self._last_start = time.monotonic()

    def _collect_finished(self):
        for running in [running for running in self._running if running.process.poll() is not None]:
            self._running.remove(running)
            running.wait()
            name, seconds = running.job.name, int(time.monotonic() - running.started)
            if running.process.returncode == 0:
                report(f"{name}: passed in {seconds} s")
                self.passed.add(name)
                self._on_passed(name)
            else:
                report(f"{name}: FAILED after {seconds} s, see {os.path.relpath(self._folder / name)}.log")
                self.failed.append(name)


def report(line):
    print(time.strftime("%H:%M:%S"), line, flush=True)
