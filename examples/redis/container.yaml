# Redis as a cache, run from its container image. Each node needs docker or podman: apt-get install podman && systemctl enable --now podman.socket
component: redis-container
image: redis:7
command: [redis-server, --port, "${PRYVD_PORT_REDIS}", --save, ""]
ports: { redis: { internal: 6379 } }   # with the private network: redis-container.internal:6379
checks:
  - command: [sh, -c, 'redis-cli -p "$PRYVD_PORT_REDIS" ping | grep -q PONG']
    every: 5s
home: anywhere
limits: { memory: 128MiB }
