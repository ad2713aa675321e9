# HTTPS on every node. nginx forwards requests to the components that have routes. Let's Encrypt issues one certificate for
# the host names of the default namespace, and one for those of all other namespaces. Both are renewed automatically.
# docs/reference/https.md describes the required DNS records.
# This file is built into pryvd:
#   pryvd https enable ADDRESS
# To change it afterwards:
#   pryvd https export > https.yaml
#   pryvd component apply https.yaml
component: proxy
count: each_node
# constraints: [{ tag: duty.router }]                 # only on nodes with this duty
prepare:
  - timeout: 15m
    command:
      - sh
      - -euc
      - |
        if command -v nginx; then exit 0; fi
        if command -v apt-get; then
          # Debian starts its own nginx on port 80 during the installation.
          systemctl mask nginx.service
          apt-get update -q || true
          DEBIAN_FRONTEND=noninteractive apt-get install -y -q -o DPkg::Lock::Timeout=600 --no-install-recommends nginx-light
        elif command -v dnf; then dnf install -y nginx
        else zypper --non-interactive install nginx
        fi
command: [sh, -eu, "${PRYVD_FILES}/start.sh"]
user: root                                            # for ports 80 and 443; the worker processes run as www-data or nginx
files:
  - path: start.sh
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: start.sh.liquid }
  # The previous certificate is served for names that could not be included in the current one.
  - path: previous.pem
    template: '{% if var contains "https.previous.pem" %}{{ var["https.previous.pem"] }}{% endif %}'
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
  # The certificate and its key are stored in one variable, so they always change together.
  - path: https.pem
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: '{% if var contains "https.pem" %}{{ var.https.pem }}{% endif %}'
  - path: namespaces/previous.pem
    template: '{% if var contains "https.namespaces.previous.pem" %}{{ var["https.namespaces.previous.pem"] }}{% endif %}'
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
  - path: namespaces/https.pem
    template: '{% if var contains "https.namespaces.pem" %}{{ var["https.namespaces.pem"] }}{% endif %}'
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
  - path: away.html    # shown when no instance answers in time; to replace it: pryvd var set https.away=@away.html
    mode: 0644
    template: '{% if var contains "https.away" %}{{ var.https.away }}{% else %}<!doctype html><meta http-equiv="refresh" content="5"><title>Back soon</title><p>This site is away for a moment. The page tries again by itself.{% endif %}'
  - path: nginx.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: nginx.conf.liquid }
  - path: forwarding.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: forwarding.conf.liquid }
  - path: retries.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: retries.conf.liquid }
  - path: relay.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: relay.conf.liquid }
  - path: hints.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: hints.conf.liquid }
  - path: hints.js
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    text: { file: hints.js }
  - path: port80.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: port80.conf.liquid }
  - path: challenges.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: challenges.conf.liquid }
  - path: site.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: site.conf.liquid }
  - path: headers.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: headers.conf.liquid }
  - path: waiting.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: waiting.conf.liquid }
  - path: logins
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: logins.liquid }
  - path: routes.conf
    on_change: { command: [sh, -eu, "${PRYVD_FILES}/start.sh", reload] }
    template: { file: routes.conf.liquid }
stop: { signal: SIGQUIT, grace: 2s }   # lets open requests finish; new connections are refused meanwhile
backup: false          # the data folder holds only the access log
traffic: access.json   # 'pryvd traffic' reads this access log
ports: { http: { node: 80, public: true }, https: { node: 443, public: true }, again: auto, again-grpc: auto }
checks:
  - http: /running
    port: http
resources: { memory: 64MiB }
priority: 90
