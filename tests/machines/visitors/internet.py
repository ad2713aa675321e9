"""The DNS outside the cluster: BIND has the operator's domain, and unbound with its default settings is everybody's resolver."""

import subprocess

import lab
from laptop import Laptop

DOMAIN = "example.com"
PARENT_SERVER = "10.77.0.53"
RESOLVER = "10.77.0.54"

NAMED = f"""options {{
  directory "."; pid-file none; session-keyfile none;
  listen-on {{ {PARENT_SERVER}; }}; listen-on-v6 {{ none; }};
  recursion no; dnssec-validation no;
}};
controls {{ }};
zone {DOMAIN} {{ type primary; file "parent.zone"; }};
"""

UNBOUND = f"""server:
  interface: {RESOLVER}
  access-control: 10.77.0.0/24 allow
  username: ""
  chroot: ""
  directory: ""
  pidfile: ""
  local-zone: "." static
  local-zone: "{DOMAIN}." transparent
stub-zone:
  name: {DOMAIN}
  stub-addr: {PARENT_SERVER}
"""


def delegate(laptop: Laptop, records: list[str]) -> None:
    """Publishes the records in the operator's domain, and starts both servers."""
    zone = ["$TTL 3600", "@ SOA ns ops 1 7200 900 86400 60", "@ NS ns", f"ns A {PARENT_SERVER}", *records]
    folder = laptop.home / "dns"
    folder.mkdir()
    (folder / "parent.zone").write_text("\n".join(zone) + "\n")
    (folder / "named.conf").write_text(NAMED)
    (folder / "unbound.conf").write_text(UNBOUND)
    for address in (PARENT_SERVER, RESOLVER):
        laptop.run("ip", "address", "add", f"{address}/24", "dev", "br0")
    laptop.start("env", "-C", folder, "named", "-f", "-n", "1", "-c", "named.conf", stdout=subprocess.DEVNULL)
    lab.until("the parent zone answers", lambda: laptop.run("dig", "+short", f"@{PARENT_SERVER}", f"ns.{DOMAIN}").strip() == PARENT_SERVER)
    laptop.start("unbound", "-d", "-c", folder / "unbound.conf", stdout=subprocess.DEVNULL)
    (laptop.home / "resolv.conf").write_text(f"nameserver {RESOLVER}\n")


def resolve(laptop: Laptop, name: str) -> list[str]:
    return sorted(line for line in laptop.run("dig", "+short", "+tries=1", name).split() if not line.endswith("."))
