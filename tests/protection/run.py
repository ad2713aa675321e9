#!/usr/bin/python3
"""Measures each cell of the tables in docs/concepts/guarantees.md. Requires root.

Lost writes, two writers and missing failovers always fail. TIME_LIMITS=1 also checks the downtime.
"""

import argparse
import itertools
import os
import shutil
import sys
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "postgres"))
import manual
from failures import GROUPS, Fault
from installation import Installation
from lab import TIMEOUT, Machine, attempt, enter, say, until
from ledger import THREE_MACHINES, Ledger, Site, Write
from manual import Promise, Recovery

FAULTS = [fault for group in GROUPS.values() for fault in group]
# The table leaves out the seconds that a program needs to start, and those in which a sync or an upload is under way.
START_TIME, TRANSFER_TIME = 5, 15


@dataclass(frozen=True)
class Timeline:
    began: float
    # The fault has taken effect.
    injected: float
    repaired: float


def check_coverage() -> None:
    cells = {(row, column) for row, columns in manual.read_table().items() for column in columns}
    unmatched = cells ^ {(fault.row, column) for fault in FAULTS for column in fault.site.create_ledgers()}
    assert not unmatched, f"These cells are only in the manual, or only in tests/protection/failures.py: {sorted(unmatched)}"
    for fault in FAULTS:
        manual.read_row(fault.row, list(fault.site.create_ledgers()), fault.other_row)


def may_be_lost(write: Write, promise: Promise, fault: Fault, times: Timeline) -> bool:
    if promise.loss is None:
        return False
    oldest = times.began - (promise.loss.before and promise.loss.before + TRANSFER_TIME)
    newest = times.repaired if fault.undoes_later_writes else times.injected + promise.loss.after
    return write.acknowledged >= oldest and write.sent <= newest


def longest_pause(ledger: Ledger, since: float) -> float:
    moments = sorted(write.acknowledged for write in ledger.since(since))
    return max(later - earlier for earlier, later in itertools.pairwise([since, *moments]))


def find_violations(ledger: Ledger, lost: list[Write], promise: Promise, fault: Fault, times: Timeline) -> Iterator[str]:
    if unexpected := [write for write in lost if not may_be_lost(write, promise, fault, times)]:
        yield f"{len(unexpected)} writes are lost that should be safe"
    if ledger.had_two_writers(times.began):
        yield "two copies accepted writes"
    if promise.recovery is Recovery.KEEPS_RUNNING and len({write.process for write in ledger.since(times.began - START_TIME)}) > 1:
        yield "it was restarted"
    downtime = longest_pause(ledger, times.repaired if promise.recovery is Recovery.AFTER_REPAIR else times.began)
    if os.environ.get("TIME_LIMITS") and downtime > promise.max_downtime + START_TIME:
        yield f"it was down for {downtime:.1f} s instead of {promise.max_downtime} s"


def play(site: Installation, fault: Fault, promises: dict[str, Promise]) -> Timeline:
    def ledgers(recovery: Recovery) -> list[Ledger]:
        return [site.ledgers[column] for column, promise in promises.items() if promise.recovery is recovery]

    time.sleep(max(fault.lead_time, site.backed_up + fault.min_age - time.time()))
    for ledger in site.ledgers.values():
        until(f"{ledger.name} runs steadily", lambda: len({write.process for write in ledger.since(time.time() - START_TIME)}) == 1)
    old_processes = {ledger: ledger.writes[-1].process for ledger in site.ledgers.values()}
    began = time.time()
    with fault.inject(site):
        injected = time.time()
        time.sleep(fault.seconds)  # This is the duration of the fault.
        for ledger in ledgers(Recovery.AUTOMATIC):
            until(f"{ledger.name} recovers by itself", lambda: ledger.writes[-1].process != old_processes[ledger], TIMEOUT)
        recovered = time.time()
        for ledger in ledgers(Recovery.KEEPS_RUNNING) + ledgers(Recovery.AUTOMATIC):
            until(f"{ledger.name} accepts writes during the fault", lambda: ledger.since(recovered))
    repaired = time.time()
    site.await_protection()
    return Timeline(began, injected, repaired)


def measure_row(site: Installation, fault: Fault) -> Iterator[str]:
    """Yields a line for each cell that does not hold."""
    say(f"{fault.name}, with all projects on {site.home.name}")
    promises = manual.read_row(fault.row, list(site.ledgers), fault.other_row)
    times = play(site, fault, promises)
    for column, ledger in site.ledgers.items():
        lost = ledger.find_newly_lost(site.home)
        loss = f"{lost[0].acknowledged - times.began:+.0f} s to {lost[-1].acknowledged - times.began:+.0f} s" if lost else "nothing"
        violations = "; ".join(find_violations(ledger, lost, promises[column], fault, times))
        say(f"  {column:22} lost {loss:17} down {longest_pause(ledger, times.began):5.1f} s  {violations}")
        if violations:
            yield f"FAILED {fault.name}, {column}: {violations}"


def measure(kind: Site, faults: list[Fault]) -> list[str]:
    machines, failures = [Machine(number + 1, disk_gb=8) for number in range(kind.size)], []
    try:
        site = Installation(machines, kind.create_ledgers())
        # The other sites keep their projects on the first machine, which is the voter of two, and has what a project needs.
        for fault, home in zip(faults, itertools.cycle(machines if kind is THREE_MACHINES else machines[:1])):
            site.gather_on(home)
            failures += measure_row(site, fault)
    finally:
        for machine in [machine for machine in machines if machine.pid]:
            verbs = ("status", "component list", "job list", "event list --limit 1000")
            (machine.folder / "status.txt").write_text("".join(attempt(*machine.command(*verb.split(), seconds=3)).stdout for verb in verbs))
        for machine in machines:
            machine.keep_logs()
    return failures


def main() -> bool:
    choices = GROUPS | {fault.name: [fault] for fault in reversed(FAULTS)}
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", default=list(GROUPS), help="faults, or groups of them")
    parser.add_argument("--list", action="store_true", help="only check that each cell has a test, and list the faults")
    options = parser.parse_args()
    if unknown := set(options.names) - set(choices):
        parser.error(f"there is no fault or group '{min(unknown)}'. --list shows them.")
    check_coverage()
    if options.list:
        print(*(f"{name:10} {fault.name:22} {fault.row}" for name, group in GROUPS.items() for fault in group), sep="\n")
        return False

    faults = [fault for name in options.names for fault in choices[name]]
    folder = Path(f"/tmp/pryvd-protection-{time.time_ns() // 1000}")
    enter(folder)
    say(f"logs in {folder}")
    failures = []
    for number, (kind, own) in enumerate(itertools.groupby(faults, lambda fault: fault.site)):
        (folder / str(number)).mkdir()
        os.chdir(folder / str(number))
        failures += measure(kind, list(own))
    cells = sum(len(fault.site.create_ledgers()) for fault in faults)
    if not failures:
        shutil.rmtree(folder)
    print(*failures, f"{cells - len(failures)} passed, {len(failures)} failed, 0 skipped", sep="\n")
    return bool(failures)


sys.exit(main())
