# The projects in the picture of README.md, together with examples/nginx and examples/redis.
# Requires: apt-get install postgresql python3
component: shop
parts:
  web:
    command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" --directory "$PRYVD_DATA" "$PRYVD_PORT_HTTP"']
    checks:
      - http: /
  worker:
    command: [python3, -c, 'import signal; signal.pause()']
  db:
    user: postgres
    command:
      - sh
      - -c
      - |
        bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
        [ -d "$PRYVD_DATA/pg" ] || "$bin/initdb" --no-sync -D "$PRYVD_DATA/pg"
        exec "$bin/postgres" -D "$PRYVD_DATA/pg" -h "$PRYVD_BIND" -p "$PRYVD_PORT_SQL" -k ""
    checks:
      - tcp: sql
    stop: { signal: SIGINT }
  invoices:
    command: [date]
    schedule: '0 2 * * *'
ports:
  http: { part: web }
  sql: { part: db }
routes: { shop.example: http }
standby: continuous
---
component: blog
command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" --directory "$PRYVD_DATA" "$PRYVD_PORT_HTTP"']
ports: { http: auto }
checks:
  - http: /
routes: { blog.example: http }
home: standby
---
component: docs
count: 2
command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" --directory "$PRYVD_DATA" "$PRYVD_PORT_HTTP"']
ports: { http: auto }
checks:
  - http: /
routes: { docs.example: http }
home: anywhere
