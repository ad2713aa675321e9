"""What the tests on booted machines share."""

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
        """One by each driver for each of the names, applied and healthy."""
        made = [Component(machine, f"{name}-{driver}", driver, **more).apply(machine) for name in names for driver in ("process", "systemd")]
        for component in made:
            component.healthy(machine)
        return made

    def measured(self, what, value):
        print(f"MEASURED {what}: {value}", flush=True)

    def logged(self, machine, text):
        lab.until(f"the log of {machine.name} says: {text}", lambda: text in machine.log())

    def assert_counts(self, writers, machines):
        """Value and version are the number of acknowledged writes: each is there, none counted twice."""
        self.assertEqual([], writers.surprises)
        for machine in machines:
            found = {v["key"]: v for v in machine.json("var", "list")["vars"]}
            for client, count in enumerate(writers.acknowledged):
                var = found.get(writers.key(client), {"value": 0, "version": 0})
                self.assertEqual((count, count), (var["value"], var["version"]), f"client {client} on {machine.name}")
