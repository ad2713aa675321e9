"""The summary of a run: the slowest jobs and tests, the failures and a line of totals."""

import dataclasses
import json
import pathlib
import re
import textwrap
from collections.abc import Iterator
from xml.etree import ElementTree

from .records import Outcome, Record, reports_of

TRX_OUTCOMES = {"Passed": Outcome.PASSED, "NotExecuted": Outcome.SKIPPED}
MAX_LISTED = 15
MAX_MESSAGE_LENGTH = 1000


@dataclasses.dataclass(frozen=True)
class Result:
    name: str
    outcome: Outcome
    seconds: float = 0
    message: str = ""


def read_report(path: pathlib.Path) -> Iterator[Result]:
    if path.suffix == ".numbers":
        for item in json.loads(path.read_text()):
            yield Result(item["name"], Outcome(item["outcome"]), item.get("seconds", 0), item.get("message", ""))
        return
    for item in ElementTree.parse(path).iterfind("{*}Results/{*}UnitTestResult"):
        hours, minutes, seconds = map(float, item.get("duration", "0:0:0").split(":"))
        outcome = TRX_OUTCOMES.get(item.attrib["outcome"], Outcome.FAILED)
        yield Result(item.attrib["testName"], outcome, hours * 3600 + minutes * 60 + seconds, item.findtext(".//{*}Message", ""))


def read_totals(job: str, log: pathlib.Path) -> Iterator[Result]:
    """Scripts print a line of totals instead of a report. Their failures count through the job's outcome."""
    text = log.read_text(errors="replace") if log.exists() else ""
    for passed, skipped in re.findall(r"^(\d+) passed, \d+ failed, (\d+) skipped$", text, re.MULTILINE):
        yield from [Result(job, Outcome.PASSED)] * int(passed) + [Result(job, Outcome.SKIPPED)] * int(skipped)


def results_of(folder: pathlib.Path, job: str, record: Record) -> list[Result]:
    """A job that was skipped, or that failed without a failed test, counts as one test. A crashed test host reports no failure."""
    reports = reports_of(folder, job)
    results = [result for path in reports for result in read_report(path)]
    if reports and not results:
        return [Result(job, Outcome.FAILED, message="The job ran no test.")]
    if not reports:
        results += read_totals(job, folder / f"{job}.log")
    if record.outcome != Outcome.PASSED and all(result.outcome != record.outcome for result in results):
        output = (folder / f"{job}.log").read_text(errors="replace") if record.outcome == Outcome.FAILED else ""
        results.append(Result(job, record.outcome, message=output[-MAX_MESSAGE_LENGTH:].strip()))
    return results


def print_summary(folder: pathlib.Path, records: dict[str, Record]) -> int:
    """Returns the exit code of the run."""
    results = [result for job, record in records.items() for result in results_of(folder, job, record)]
    passed, failed, skipped = ([result for result in results if result.outcome == outcome] for outcome in Outcome)
    print("  time    CPU  job")
    for job, record in sorted(records.items(), key=lambda item: -item[1].seconds)[:MAX_LISTED]:
        print(f"{record.seconds:4} s {record.cpu_seconds:4} s  {job}")
    print("  time  test")
    for result in sorted(results, key=lambda result: -result.seconds)[:MAX_LISTED]:
        print(f"{result.seconds:4.0f} s  {result.name[:150]}")
    for result in failed:
        print("FAILED", result.name, "\n" + textwrap.indent(result.message[:MAX_MESSAGE_LENGTH], "       "))
    # The names are repeated, because CI keeps only the end of a long log.
    for result in failed:
        print("FAILED", result.name[:150])
    print(f"{len(passed)} passed, {len(failed)} failed, {len(skipped)} skipped")
    return 1 if failed else 0
