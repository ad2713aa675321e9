"""The tutorial with the quick package: the installation, a mirrored failover, and the upgrade to the native package."""

import contextlib

from on_machines import OnMachines
from story import manual
from story.stage import REPOSITORY, Stage, until

# A real machine has this device.
ADD_FUSE = "mknod /dev/fuse c 10 229"


class Tutorial(OnMachines):
    MEASURES = True

    def test_the_quick_package_fails_over_and_is_replaced_by_the_native_one(self) -> None:
        with contextlib.ExitStack() as cleanup:
            self.stage = Stage(cleanup)
            self.laptop = self.stage.laptop
            try:
                self.install()
                self.mirror_redis()
                self.pull_the_plug("tea")
                self.upgrade()
                self.pull_the_plug("coffee")
            except Exception:
                self.stage.save_evidence()
                raise

    def install(self) -> None:
        for machine in self.stage.machines:
            machine.sh(ADD_FUSE)
        self.laptop.install("quick")
        self.laptop.pryvd(*manual.CREATE, "--yes")
        self.laptop.pryvd(*manual.ENABLE_HTTPS, *self.stage.authority_options, "--yes")
        self.laptop.folder = self.stage.project
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")
        self.laptop.pryvd(*manual.SET_UP_BACKUPS, REPOSITORY)
        self.stage.wait_until_served()

    def mirror_redis(self) -> None:
        self.stage.mirror_redis()
        self.laptop.pryvd(*manual.FIRST_DEPLOY, "--yes")

    def protected_node(self) -> str:
        self.stage.wait_until_healthy()
        self.stage.wait_for_followers()
        return self.stage.protected_instance()["node"]

    def pull_the_plug(self, drink: str) -> None:
        self.laptop.pryvd(*manual.SET_DRINK, drink)
        node = self.protected_node()
        machine = self.stage.machine(node)
        self.stage.provider.pull_the_plug(machine)
        self.assertEqual(drink, until("Redis answers", lambda: self.laptop.pryvd(*manual.GET_DRINK)).strip())
        self.stage.provider.power_on(machine)
        machine.sh(ADD_FUSE)
        self.stage.wait_until_served()
        self.assertNotEqual(node, self.protected_node())

    def upgrade(self) -> None:
        def senders() -> list[str]:
            return [machine.sh(r"grep -alsP 'mirror-process\x00send' /proc/[0-9]*/cmdline || true").stdout for machine in self.stage.machines]

        before = senders()
        self.laptop.install("new")
        self.laptop.folder = self.laptop.home
        said = self.laptop.pryvd(*manual.UPGRADE, "--yes")
        self.assertEqual(3, said.count(": runs "), said)
        self.assertNotRegex(said, "Repair it|does not answer", "a healthy upgrade needs no advice")
        self.assertEqual([self.laptop.json("version")["version"]] * 3, [machine.json("version")["version"] for machine in self.stage.machines])
        self.protected_node()
        self.assertTrue(any(before))
        self.assertEqual(before, senders())
