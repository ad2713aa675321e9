"""The base class of the tests that play a list of steps on one installation.

Safety, such as no lost write, is checked in every run. Time limits are checked only with TIME_LIMITS=1, on an otherwise idle host.
"""

import os
import pathlib
import time
import unittest
from collections.abc import Callable

from on_machines import OnMachines, seconds_since

CHECKS_TIME_LIMITS = os.environ.get("TIME_LIMITS") == "1"


def host_cpu_seconds() -> float:
    """The CPU time that the host has used, without that of processes with a low priority."""
    user, _, system = map(int, pathlib.Path("/proc/stat").read_text().split()[1:4])
    return (user + system) / os.sysconf("SC_CLK_TCK")


class Scenario(OnMachines):
    MEASURES = True
    # The name for 'make e2e ONLY=NAME'.
    SUITE = ""
    # The step that must have run before another one.
    PREREQUISITES: dict[str, str] = {}

    def choose_steps(self, default: list[str], others: tuple[str, ...] = ()) -> None:
        """Takes the steps from the variable STEPS, and adds those that they need."""
        self.steps: list[str] = []
        for name in os.environ.get("STEPS", "").split() or default:
            self.assertIn(name, [*default, *others], "STEPS names an unknown step")
            if name in self.PREREQUISITES and self.PREREQUISITES[name] not in self.steps:
                self.steps.append(self.PREREQUISITES[name])
            self.steps.append(name)

    def play_steps(self, play: Callable[[Callable], list[str]]) -> None:
        """`play` runs a step and returns the harm that was not allowed. Unlike an error, such harm does not end the scenario."""
        names = ["first_day", *self.steps]
        # run.py reports these results. A step that is never reached stays skipped.
        self.step_results = [{"name": f"{self.SUITE}: {name}", "outcome": "skipped"} for name in names]
        violations = []
        for name, result in zip(names, self.step_results):
            start, cpu_start = time.monotonic(), host_cpu_seconds()
            limits = " TIME_LIMITS=1" if CHECKS_TIME_LIMITS else ""
            alone = self.steps[0] if name == "first_day" else name
            result.update(outcome="failed", message=f"Repeat it with: make e2e ONLY={self.SUITE} STEPS={alone} MADE=1{limits}")
            try:
                if found := play(getattr(self, name)):
                    violations += [f"{name}: {text}" for text in found]
                    print(*violations[-len(found):], sep="\n", flush=True)
                else:
                    result.update(outcome="passed", message="")
            except unittest.SkipTest as reason:
                result.update(outcome="skipped", message=str(reason))
            finally:
                result.update(seconds=round(seconds_since(start)), cpu_seconds=round(host_cpu_seconds() - cpu_start))
                print(f"{result['name']} {result['outcome']}. {result['message']}", flush=True)
        self.assertFalse(violations, "\n".join(violations))
