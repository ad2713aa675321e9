"""The outcome and the cost of each job. They are kept in jobs.json, beside the logs."""

import dataclasses
import enum
import json
import pathlib


class Outcome(str, enum.Enum):
    PASSED = "passed"
    FAILED = "failed"
    SKIPPED = "skipped"


@dataclasses.dataclass(frozen=True)
class Record:
    outcome: Outcome
    commit: str
    seconds: int
    cpu_seconds: int
    # How often the job had failed before.
    retries: int


def reports_of(folder: pathlib.Path, job: str) -> list[pathlib.Path]:
    """The files in which a job counts its tests."""
    return [path for pattern in (f"{job}.trx", f"{job}.*.trx", f"{job}.numbers") for path in folder.glob(pattern)]


class Records:
    def __init__(self, folder: pathlib.Path, commit: str) -> None:
        self.folder = folder
        self._commit = commit
        self._file = folder / "jobs.json"
        stored = json.loads(self._file.read_text()) if self._file.exists() else {}
        self.all = {name: Record(**fields) for name, fields in stored.items()}
        self._added: set[str] = set()

    @property
    def latest(self) -> dict[str, Record]:
        """The jobs of this run, and those that passed earlier."""
        return {name: record for name, record in self.all.items() if name in self._added or self.has_passed(name)}

    def log_of(self, job: str) -> pathlib.Path:
        return self.folder / f"{job}.log"

    def has_passed(self, job: str) -> bool:
        return job in self.all and self.all[job].outcome == Outcome.PASSED

    def is_current(self, job: str) -> bool:
        """Whether the job has passed with exactly these sources."""
        return self.has_passed(job) and self.all[job].commit == self._commit and not self._commit.endswith("-dirty")

    def begin(self, job: str) -> None:
        """Forgets the job's earlier results, so that they do not count if it crashes or is interrupted."""
        for report in reports_of(self.folder, job):
            report.unlink()
        if self.has_passed(job):
            del self.all[job]
            self._save()

    def add(self, job: str, outcome: Outcome, seconds: int = 0, cpu_seconds: int = 0) -> None:
        earlier = self.all.get(job)
        retries = earlier.retries + (earlier.outcome == Outcome.FAILED) if earlier else 0
        self.all[job] = Record(outcome, self._commit, seconds, cpu_seconds, retries)
        self._added.add(job)
        self._save()

    def _save(self) -> None:
        self._file.write_text(json.dumps({name: dataclasses.asdict(record) for name, record in self.all.items()}, indent=2))
