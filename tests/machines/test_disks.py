"""M14: the disks of booted machines fill up while clients write. Each machine has one small disk for all writes."""

import time

import lab
from alerts import find_alerts
from on_machines import OnMachines, seconds_since
from writers import Writers


class Filling(OnMachines):
    # Pairs of commands: the first fills the disk, and the second frees the space.
    WAYS = {
        "a service": ("pryvd component apply /root/filler.yaml --yes --detach", "rm /var/lib/pryvd/homes/filler/0/data"),
        "a log": ("yes 'something went wrong' >/var/log/large.log || true", "rm /var/log/large.log"),
        "a backup": ("restic init -q; head -c 2G /dev/urandom | restic backup -q --stdin || true", "rm -r /srv/backups"),
        "temporary files": ("cat /dev/zero >/tmp/large || true; cat /dev/zero >/var/tmp/large || true", "rm /tmp/large /var/tmp/large"),
        "small files": ("mkdir /srv/small; seq -f /srv/small/%g 20000 | xargs touch || true", "rm -r /srv/small"),
    }

    def test_M14_whatever_fills_the_disk_of_a_node_it_goes_on_and_is_well_once_there_is_room(self):
        site = self.machines(4, disk=700)
        site.install()
        site.form(observers=1)
        voters, observer = site.machines[:3], site[3]
        writers = Writers(site.machines, 8)
        for way, kind in zip(self.WAYS, ("observer", "leader", "voter", "leader", "observer")):
            leader = site.leader()
            full = {"leader": leader, "voter": next(m for m in voters if m is not leader), "observer": observer}[kind]
            with self.subTest(f"{way} on the {kind}"):
                self.fill(site, full, way, writers)
                self.assertNotIn("dead", site[0].pryvd("event", "list", "--subject", f"node/{full.name}", "--limit", "1000").stdout)
        writers.stop()
        self.assert_counts(writers, site.machines)

    def fill(self, site, full, way, writers):
        begin, end = self.WAYS[way]
        asked = next(m for m in site.machines if m is not full)
        full.write("/root/filler.yaml", f"""component: filler
command: [sh, -c, 'cat /dev/zero >"$PRYVD_DATA/data"; exec sleep infinity']
constraints: [{{ tag: node, is: {full.name} }}]
""")
        began = time.monotonic()
        full.sh(begin, env={"RESTIC_REPOSITORY": "/srv/backups", "RESTIC_PASSWORD": "right", "XDG_CACHE_HOME": "/srv/backups/cache"})
        lab.until(f"{asked.name} says that the disk of {full.name} is full", lambda: f"disk of {full.name} is full" in asked.pryvd("status").stdout)
        others = [i for i in range(len(writers.acknowledged)) if site.machines[i % len(site.machines)] is not full]
        before = list(writers.acknowledged)
        lab.until("clients of the other nodes continue to write", lambda: all(writers.acknowledged[i] > before[i] + 20 for i in others))
        self.assertTrue(find_alerts(lambda *words: asked.pryvd(*words, check=False)))
        self.assertNotRegex(asked.pryvd("status").stdout, r"\bdead\b|decommission|raft recover")

        full.sh(end)
        lab.until("the disk warning has cleared", lambda: "disk of" not in asked.pryvd("status").stdout, patience=60)
        before = list(writers.acknowledged)
        lab.until("all clients write", lambda: all(now > then for now, then in zip(writers.acknowledged, before)))
        self.measured(f"{way} filled the disk of {full.name}, time until recovery", f"{seconds_since(began):.1f} s")
