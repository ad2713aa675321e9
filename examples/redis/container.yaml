# Redis as a cache, run from its container image. Each node needs docker or podman: apt-get install podman && systemctl enable --now podman.socket
# Create its password first: pryvd var generate redis.password
component: redis-container
image: redis:7
command: [redis-server, --port, "${PRYVD_PORT_REDIS}", --save, "", --requirepass, "${var.redis.password}"]
environment:
  REDISCLI_AUTH: ${var.redis.password}   # redis-cli reads this variable
ports: { redis: { internal: 6379 } }   # with the private network: redis-container.internal:6379
checks:
  - command: [sh, -c, 'redis-cli -p "$PRYVD_PORT_REDIS" ping | grep -q PONG']
    every: 5s
home: anywhere
limits: { memory: 128MiB }
