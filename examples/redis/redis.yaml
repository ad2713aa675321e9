# Debian's redis-server as a cache, without persistent data. Requires: apt-get install redis-server
# Create its password first: pryvd var generate redis.password
component: redis
command:
  - sh
  - -c
  - |   # the password goes through standard input, because every account on the node can see arguments
    exec redis-server - --bind "$PRYVD_BIND" --port "$PRYVD_PORT_REDIS" --dir "$PRYVD_DATA" --save "" <<END
    requirepass "$REDISCLI_AUTH"
    END
environment:
  REDISCLI_AUTH: ${var.redis.password}   # redis-cli reads this variable
ports: { redis: { internal: 6379 } }   # with the private network: redis.internal:6379
checks:
  - command: [sh, -c, 'redis-cli -h "$PRYVD_BIND" -p "$PRYVD_PORT_REDIS" ping | grep -q PONG']   # a hung server would pass a TCP check
    every: 1s
home: anywhere
resources: { memory: 64MiB }
routes:
  redis.example: redis
