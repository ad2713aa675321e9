"""The scenarios can find a missing flush only if a pulled plug drops unflushed writes."""

import subprocess

import lab
from on_machines import OnMachines


class PulledPlug(OnMachines):
    def test_only_flushed_writes_survive(self) -> None:
        site = self.machines(0)
        machine = site.add(1)
        machine.add_data_disk()
        subprocess.run(["bash", lab.NET, "host", site.prefix, "1"], check=True)
        machine.boot()
        machine.sh("cd /var/lib; echo flushed >ledger; sync -f ledger; echo unflushed >>ledger")

        machine.pull_the_plug()
        machine.boot()

        self.assertEqual("flushed\n", machine.run("cat", "/var/lib/ledger").stdout)
