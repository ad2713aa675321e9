# Redis with three replicas on three nodes. If the primary's node fails, the most up-to-date follower is promoted, and writes can
# still WAIT for the remaining follower. Requires: apt-get install redis-server
# Create its password first: pryvd var generate redis.password
component: store
replicas: 3
artifact: replica.sh
command: [./replica.sh]
environment:
  REDISCLI_AUTH: ${var.redis.password}   # for clients and followers; redis-cli reads this variable
ports: { redis: { internal: 6379 } }   # with the private network: store.internal:6379
checks:
  - command: [./replica.sh, ready]   # a hung server would pass a TCP check
    every: 1s
hooks:
  follow: [./replica.sh, follow]
  promote: [./replica.sh, promote]
  position: [./replica.sh, position]
stop: { grace: 15s }                # redis waits for its followers
routes:
  store.example: redis
  read.store.example: { port: redis, role: follower }
