"""Test components for the booted machines: a small server that runs under either driver."""
from lab import until

# Every Debian system has Perl. The server reports its instance and process id. With a second argument it ignores SIGTERM.
SERVE = r"""#!/usr/bin/perl
use strict; use IO::Socket::INET; $| = 1;
$SIG{TERM} = 'IGNORE' if $ARGV[1];
my $listener = IO::Socket::INET->new(LocalPort => $ARGV[0], Listen => 64, ReuseAddr => 1) or die "port $ARGV[0]: $!";
print "serves as $$\n";
while (1) {
    my $caller = $listener->accept or next;
    while (my $line = <$caller>) { last if $line =~ /^\r?$/ }
    my $body = "$ENV{PRYVD_INSTANCE} on $ENV{PRYVD_NODE}\n";
    print $caller "HTTP/1.1 200 OK\r\nContent-Length: " . length($body) . "\r\nConnection: close\r\n\r\n$body";
    close $caller;
}
"""


class Component:
    def __init__(self, machine, name, driver="process", count=3, home="wait", stubborn=False, more=""):
        self.name, self.count = name, count
        self.host = f"{name}.example"
        stubborn = ", stubborn" if stubborn else ""
        machine.write(f"/root/{name}/serve", SERVE, 0o755)
        machine.write(f"/root/{name}/{name}.yaml", f"""component: {name}
count: {count}
driver: {driver}
home: {home}
artifact: serve
command: [./serve, "${{PRYVD_PORT_HTTP}}"{stubborn}]
ports: {{ http: auto }}
checks: [{{ http: /, every: 500ms }}]
stop: {{ grace: 2s }}
routes: {{ {self.host}: http }}
{more}""")

    def apply(self, machine):
        machine.pryvd("component", "apply", f"/root/{self.name}/{self.name}.yaml", "--yes", "--timeout", "50s")
        return self

    def instances(self, machine):
        return machine.json("component", "show", self.name, "--stale")["component"]["instances"]

    def healthy(self, machine, patience=60):
        """Waits until all instances are healthy, and returns the node of each."""
        def all_are():
            found = [i for i in self.instances(machine) if i["state"] == "healthy"]
            return found if len(found) == self.count else None

        return {i["id"]: i["node"] for i in until(f"{self.count} of {self.name} are healthy", all_are, patience)}

    def targets(self, machine):
        """Returns the targets of the component's route from this machine's local state, which needs no leader."""
        routes = machine.json("route", "list")["routes"]
        return next(route for route in routes if route["host"] == self.host)["targets"]

    def answers(self, machine):
        """Returns the response of each target to a request from this machine."""
        return {t["instance"]: machine.sh(f"exec 3<>/dev/tcp/{t['address']}/{t['port']}; printf 'GET / HTTP/1.0\\r\\n\\r\\n' >&3; tail -n 1 <&3").stdout.strip() for t in self.targets(machine)}


class Database:
    """One instance on one machine. On SIGINT it takes four seconds to save its data. It ignores SIGTERM."""

    def __init__(self, machine, home, driver, image=None):
        self.name = f"db-{driver}"
        self.host = f"{self.name}.example"
        folder = "/data" if image else "$PRYVD_DATA"
        listen = 'busybox httpd -p "$PRYVD_PORT_SQL"; ' if image else ""
        self.saved = f"/var/lib/pryvd/homes/{self.name}/0{'/data' if image else ''}/saved"
        machine.write(f"/root/{self.name}.yaml", f"""component: {self.name}
driver: {driver}
{f"image: {image}" if image else ""}
command:
  - /bin/sh
  - -c
  - {listen}trap 'sleep 4; echo saved >"{folder}/saved"; exit 0' INT; trap '' TERM; while :; do sleep 0.1; done
constraints: [{{ tag: node, is: {home.name} }}]
ports: {{ sql: auto }}
stop: {{ signal: SIGINT, grace: 20s }}
routes: {{ {self.host}: sql }}
""")
        machine.pryvd("component", "apply", f"/root/{self.name}.yaml", "--yes", "--timeout", "50s")

    def is_routed(self, machine):
        return any(route["targets"] for route in machine.json("route", "list")["routes"] if route["host"] == self.host)


def running(machine):
    """Maps each instance to the pids and start times of its processes, identified by their environment."""
    script = r"""for folder in /proc/[0-9]*; do
      name=$(tr '\0' '\n' 2>/dev/null <$folder/environ | sed -n 's/^PRYVD_INSTANCE=//p') && [ -n "$name" ] && tail=$(sed 's/.*) //' $folder/stat 2>/dev/null) || continue
      set -- $tail; echo "$name ${folder#/proc/} ${20}"
    done"""
    found = {}
    for line in machine.run("sh", "-c", script).stdout.splitlines():
        name, pid, start = line.split()
        found.setdefault(name, set()).add((int(pid), int(start)))
    return found
