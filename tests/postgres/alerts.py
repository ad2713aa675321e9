"""Reads alerts, and checks that pryvd accepts the next command of each."""

import json
import shlex
from collections.abc import Callable
from subprocess import CompletedProcess
from typing import Any

READING = {"status", "list", "show", "explain", "history", "logs", "lost", "peers", "render", "get", "traffic"}
USAGE, NOT_FOUND = 2, 4
Pryvd = Callable[..., CompletedProcess[str]]
checked: set[str] = set()


def list_alerts(pryvd: Pryvd) -> list[Any]:
    return list(json.loads(pryvd("alert", "list", "-o", "json").stdout or "{}").get("alerts", []))


def find_alerts(pryvd: Pryvd, code: str = "") -> list[Any]:
    """Returns the alerts with this code, or all of them."""
    alerts = [alert for alert in list_alerts(pryvd) if code in ("", alert["code"])]
    for command in {alert["command"] for alert in alerts if alert["command"]} - checked:
        require_accepted(pryvd, command)
        checked.add(command)
    return alerts


def require_accepted(pryvd: Pryvd, command: str) -> None:
    """A command may fail for the reason of its alert, or because the alert has just ended. One that changes something is only parsed."""
    program, *words = shlex.split(command)
    if program != "pryvd":
        return
    result = pryvd(*words) if READING.intersection(words[:2]) else pryvd(*words, "--help")
    if result.returncode == USAGE or (result.returncode == NOT_FOUND and words[0] in ("component", "node")):
        assert all(alert["command"] != command for alert in list_alerts(pryvd)), f"{command}: {result.stderr}"
