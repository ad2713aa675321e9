# gdnsd answers for a delegated name with the addresses of the proxies that work. It needs neither a leader nor a running daemon.
# This file is built into pryvd, and docs/reference/https.md describes it:
#   pryvd dns enable prod.example.com
component: public-dns
count: each_node
prepare:
  - timeout: 15m
    command:
      - sh
      - -euc
      - |
        if command -v gdnsd && command -v curl && command -v ip; then exit 0; fi
        if command -v apt-get; then
          # Debian starts its own gdnsd during the installation.
          systemctl mask gdnsd.service
          apt-get update -q || true
          DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends gdnsd curl iproute2
        elif command -v dnf; then dnf install -y gdnsd /usr/bin/curl iproute
        else zypper --non-interactive install gdnsd curl iproute2
        fi
command: [sh, -eu, "${PRYVD_FILES}/start.sh"]
user: root                                            # for the installation; gdnsd runs as nobody
files:
  - path: start.sh
    on_change: restart
    template: { file: start.sh.liquid }
  - path: install.sh   # copies the current files to where gdnsd can read them
    on_change: restart
    template: { file: install.sh.liquid }
  - path: probe.sh     # checks a public address over the private network; an address that is being withdrawn is not listed
    text: { file: probe.sh }
  - path: probes
    template: "{{ public_dns.probes }}"
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/install.sh"] }
  - path: zone
    template: '{{ public_dns.zone | replace: "DYNA multifo!", "DYNA metafo!" }}'
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/install.sh", reload] }
backup: false
ports: { dns: { node: 53, public: true }, idle: auto }
checks:
  - command: [gdnsdctl, -c, "${PRYVD_DATA}/etc", status]
resources: { memory: 32MiB }
priority: 90
