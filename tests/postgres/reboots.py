"""Clean reboots of the machines of `lab.py`."""

import os
import random
import signal
import time
from concurrent.futures import ThreadPoolExecutor

from lab import Machine, say, until

MAX_GAP, FAST_BOOT, SLOW_BOOT = 30, 5, 45


def shut_down(machine: Machine) -> None:
    """Stops the daemon while systemd reports a shutdown."""
    stopping = machine.folder / "systemctl"
    stopping.write_text("#!/bin/sh\necho stopping\n")
    stopping.chmod(0o755)
    machine.shell(f"mkdir -p /run/systemd/system; mount --bind {stopping} /usr/bin/systemctl")
    os.kill(machine.find("^[^ ]*pryvd run ")[0], signal.SIGTERM)
    until("the daemon lets the machine go", lambda: not machine.find("^[^ ]*pryvd run "), seconds=60)
    machine.shell(f"sync -f {machine.data}")
    machine.cut_power()


def reboot_all(machines: list[Machine], chance: random.Random) -> None:
    """Reboots the machines in random order, up to 30 s apart. Some boot slowly."""
    start, events = 0.0, []
    for machine in chance.sample(machines, len(machines)):
        events.append((machine, start, chance.choice([FAST_BOOT, FAST_BOOT, SLOW_BOOT])))
        start += chance.uniform(0, chance.choice([3, MAX_GAP]))
    say("  " + ", ".join(f"{machine.name} at {at:.0f} s for {away} s" for machine, at, away in events))

    def leave(machine: Machine, at: float, away: int) -> tuple[Machine, float]:
        time.sleep(at)
        shut_down(machine)
        return machine, time.monotonic() + away

    # A machine ends with the thread that has booted it, so only the shutdowns run on other threads.
    with ThreadPoolExecutor(len(machines)) as pool:
        leaving = [pool.submit(leave, *event) for event in events]
        while leaving:
            due = until("a machine is due", lambda: [one for one in leaving if one.done() and one.result()[1] < time.monotonic()], 300)[0]
            due.result()[0].power_on()
            leaving.remove(due)
