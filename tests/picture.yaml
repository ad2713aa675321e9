# The application in the picture of README.md, together with examples/nginx and examples/redis.
# Requires: apt-get install postgresql python3
component: db
user: postgres
command:
  - sh
  - -c
  - |
    bin=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1)
    [ -d "$PRYVD_DATA/pg" ] || "$bin/initdb" --no-sync -D "$PRYVD_DATA/pg"
    exec "$bin/postgres" -D "$PRYVD_DATA/pg" -h "$PRYVD_BIND" -p "$PRYVD_PORT_SQL" -k ""
ports: { sql: auto }
checks:
  - tcp: sql
stop: { signal: SIGINT }
home: standby
standby: 15s
---
component: shop
count: 3
command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" --directory "$PRYVD_DATA" "$PRYVD_PORT_HTTP"']
ports: { http: auto }
checks:
  - http: /
routes: { shop.example: http }
home: anywhere
---
component: uploads
command: [sh, -c, 'exec python3 -m http.server --bind "$PRYVD_BIND" --directory "$PRYVD_DATA" "$PRYVD_PORT_HTTP"']
ports: { http: auto }
checks:
  - http: /
routes: { uploads.shop.example: http }
home: standby
---
component: worker
count: 2
command: [python3, -c, 'import signal; signal.pause()']
home: anywhere
---
component: invoices
command: [date]
schedule: '0 2 * * *'
home: anywhere
