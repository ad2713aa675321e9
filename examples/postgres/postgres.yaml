# PostgreSQL with streaming replication: one primary and two followers on three nodes. If the primary's node fails, the most
# up-to-date follower is promoted.
# apt-get install postgresql on each node; then: pryvd var generate --scope component/postgres postgres.password
component: postgres
replicas: 3
artifact: replica.sh
command: [./replica.sh]
user: postgres
environment:
  PGPASSWORD: ${var.postgres.password}
  SYNCHRONOUS: ANY 1 (*)           # a commit waits for one follower, so no acknowledged write is lost; "" disables the wait
ports: { pg: { internal: 5432 } }  # with the private network: postgres.internal:5432, and followers.postgres.internal for reading
checks:
  - command: [./replica.sh, ready] # queries PostgreSQL, and checks that a follower is replicating
    every: 1s
    timeout: 5s
    startup: 5m                    # allows time for crash recovery
hooks:
  follow: { command: [./replica.sh, follow], timeout: 6h }   # copies the whole database for a new follower
  promote: [./replica.sh, promote]
  position: [./replica.sh, position]
  backup: { command: [./replica.sh, backup], timeout: 6h }   # online copy; needs as much free space as the database
  check_restore: { command: [./replica.sh, check], timeout: 1h }
stop: { signal: SIGINT, grace: 1m }                          # fast shutdown: followers receive all WAL first
routes:
  postgres.example: pg
  read.postgres.example: { port: pg, role: follower }
priority: 80
