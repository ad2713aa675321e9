"""Reads the promises of the tables in docs/concepts/guarantees.md. Words that this file does not know are an error."""

import enum
import re
from dataclasses import dataclass
from pathlib import Path

PAGE = Path(__file__).resolve().parents[2] / "docs/concepts/guarantees.md"
DAY = 24 * 3600
SAME_AS_OTHER_ROW = "As without that fault"
NOT_APPLICABLE = "–"


class Recovery(enum.Enum):
    # The same process accepts writes throughout.
    KEEPS_RUNNING = enum.auto()
    # A new process accepts writes while the fault lasts.
    AUTOMATIC = enum.auto()
    AFTER_REPAIR = enum.auto()


@dataclass(frozen=True)
class Loss:
    """Writes that were acknowledged within so many seconds before and after the start of the fault may be lost."""

    before: float
    after: float = 0


@dataclass(frozen=True)
class Promise:
    loss: Loss | None
    recovery: Recovery
    # In seconds. With AFTER_REPAIR, it counts from the repair.
    max_downtime: float


LOSSES = {
    "None": None,
    "No data": None,
    "The last seconds": Loss(10),
    "None before the mistake": Loss(0, after=DAY),
    "About 30 s": Loss(30),
    "Up to a minute": Loss(60),
    "Up to a minute, and all writes until its lease ends": Loss(60, after=96),
    "None if the cut ends within 2 minutes, otherwise up to 2.5 minutes": Loss(60, after=90),
    "Up to 5 minutes": Loss(300),
    "Up to 5 minutes, unless the disk recovers": Loss(300),
}
DOWNTIMES = {
    "Keeps running": (Recovery.KEEPS_RUNNING, 0),
    "Seconds|A restart|A restart and the last changes|A switchover": (Recovery.AUTOMATIC, 10),
    "Up to 30 s": (Recovery.AUTOMATIC, 30),
    "Stops (when its lease ends|after 86 s), and starts elsewhere after 2 minutes": (Recovery.AUTOMATIC, 120 - 86),
    "2 minutes": (Recovery.AUTOMATIC, 120),
    "2.5 minutes": (Recovery.AUTOMATIC, 150),
    "Until .*|That minute|Stops after 86 s, until a second machine is back": (Recovery.AFTER_REPAIR, 30),
}


def read_table() -> dict[str, dict[str, str]]:
    """Returns the text of each cell by row and column, without its formatting."""
    text = re.sub(r"\]\(.*?\)|[\[*`]", "", PAGE.read_text())
    found: dict[str, dict[str, str]] = {}
    for table in (block for block in text.split("\n\n") if block.startswith("| failure |")):
        (_, *columns), _, *rows = ([cell.strip() for cell in line.strip("|").split("|")] for line in table.splitlines())
        for name, *cells in rows:
            found.setdefault(name, {}).update((column, cell) for column, cell in zip(columns, cells, strict=True) if cell != NOT_APPLICABLE)
    return found


def parse(cell: str) -> Promise:
    loss, _, downtime = cell.partition("<br>")
    known = [meaning for pattern, meaning in DOWNTIMES.items() if re.fullmatch(pattern, downtime)]
    assert loss in LOSSES and known, f"No test measures '{cell}'. Add its meaning to tests/protection/manual.py."
    return Promise(LOSSES[loss], *known[0])


def read_row(row: str, columns: list[str], other_row: str = "") -> dict[str, Promise]:
    table = read_table()
    return {column: parse(table[other_row if table[row][column] == SAME_AS_OTHER_ROW else row][column]) for column in columns}
