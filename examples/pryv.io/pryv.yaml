# Pryv.io on three or more machines. See README.md for the installation steps.
# The platform database maps users to cores. Each machine runs a replica, and a majority must be available.
component: platform
count: each_node
# constraints: [{ tag: duty.platform }]     # with more than five machines, give this duty to three or five of them
artifact: rqlited
command: [sh, "${PRYVD_FILES}/platform.sh"]
user: postgres
ports: { raft: 4002 }
checks:
  - command: [curl, -sfo, /dev/null, "http://127.0.0.1:4001/readyz"]
    every: 5s
    startup: 2m
files:
  - path: platform.pem
    template: "{{ var.pryv.platform }}"
  - path: platform.sh
    template: |
      # The cores of this machine ask at 127.0.0.1, so that nobody else can. The copies talk among themselves through port 4002, by TLS, and all show the same certificate.
      pem="$PRYVD_FILES/platform.pem"
      exec "$PRYVD_ARTIFACT/rqlited" -node-cert "$pem" -node-key "$pem" -node-ca-cert "$pem" -node-verify-client -node-verify-server-name platform \
        -node-id "$PRYVD_ORDINAL" -http-addr 127.0.0.1:4001 -raft-addr "$PRYVD_BIND:4002" \
        -bootstrap-expect 3 -join "{% for copy in instances.platform %}{{ copy.address }}:4002{% unless forloop.last %},{% endunless %}{% endfor %}" "$PRYVD_DATA/rqlite"
hooks:
  backup: { command: [sh, -c, 'curl -sf http://127.0.0.1:4001/db/backup -o "$PRYVD_BACKUP/platform.sqlite"'], timeout: 1h }
stop: { grace: 30s }
priority: 80
---
# Each core has its own database. The two form one instance, so they start, move, and are backed up and restored together.
component: core
count: 3
home: move
stays_in: datacenter                        # user data leaves its datacenter only on your explicit request
ports: { http: { part: server }, hfs: { part: server }, previews: { part: server }, broker: { part: server } }
routes:
  reg.pryv.example: http
  access.pryv.example: http
  "core-${PRYVD_ORDINAL}.pryv.example": http
  "{user}.pryv.example": http
parts:
  database:
    artifact: database.sh
    command: [./database.sh]
    user: postgres
    data: core
    checks:
      - command: [./database.sh, ready]
        every: 5s
        startup: 5m                         # allows time for crash recovery
    stop: { signal: SIGINT, grace: 1m }
  server:
    artifact: core.tar.gz
    command: [./node, --require, "${PRYVD_FILES}/hooks.js", bin/master.js, --config, "${PRYVD_FILES}/core.yml"]
    user: postgres
    data: core                              # shared with the database, whose socket is there
    after: { database: healthy }
    environment:
      NODE_ENV: production
      NODE_COMPILE_CACHE: "${PRYVD_DATA}/compiled"    # later starts are faster
      PRYV_DATADIR: "${PRYVD_DATA}"
      PRYV_LOGSDIR: "${PRYVD_DATA}/logs"
    files:
      - path: core.yml
        on_change: restart
        template: { file: core.yml.liquid }
      - path: hooks.js
        template: { file: hooks.js }
      - path: hook.sh
        template: { file: hook.sh }
    checks:
      - http: /reg/service/info
        port: http
        startup: 3m
    hooks:                                  # served by the running core; see hooks.js
      users: [sh, "${PRYVD_FILES}/hook.sh"]
      user_parts: [sh, "${PRYVD_FILES}/hook.sh"]
      freeze: [sh, "${PRYVD_FILES}/hook.sh"]
      thaw: [sh, "${PRYVD_FILES}/hook.sh"]
      export: { command: [sh, "${PRYVD_FILES}/hook.sh"], timeout: 1h }
      import: { command: [sh, "${PRYVD_FILES}/hook.sh"], timeout: 1h }
      verify: { command: [sh, "${PRYVD_FILES}/hook.sh"], timeout: 10m }
      delete: { command: [sh, "${PRYVD_FILES}/hook.sh"], timeout: 10m }
      backup: { command: [sh, "${PRYVD_FILES}/hook.sh"], timeout: 6h }
    stop: { grace: 20s }
