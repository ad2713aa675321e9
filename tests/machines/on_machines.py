"""The base class of the tests on booted machines."""

import time
import unittest

import lab
from components import Component


def seconds_since(start):
    return time.monotonic() - start


class OnMachines(unittest.TestCase):
    def machines(self, count, **more):
        made = lab.Lab(count, **more)
        self.addCleanup(made.close)
        return made

    def components(self, machine, *names, **more):
        """Applies one component per name and driver, and waits until all are healthy."""
        made = [Component(machine, f"{name}-{driver}", driver, **more).apply(machine) for name in names for driver in ("process", "systemd")]
        for component in made:
            component.healthy(machine)
        return made

    def measured(self, what, value):
        print(f"MEASURED {what}: {value}", flush=True)

    def logged(self, machine, text):
        lab.until(f"the log of {machine.name} says: {text}", lambda: text in machine.log())

    def assert_counts(self, writers, machines):
        """Checks that value and version equal the number of acknowledged writes, so no write was lost or applied twice."""
        self.assertEqual([], writers.surprises)
        for machine in machines:
            found = {v["key"]: v for v in machine.json("var", "list")["vars"]}
            for client, count in enumerate(writers.acknowledged):
                var = found.get(writers.key(client), {"value": 0, "version": 0})
                self.assertEqual((count, count), (var["value"], var["version"]), f"client {client} on {machine.name}")
