# Each program has its own defaults, apart from Redis' usual append-only setting and a small log for MariaDB.
name: ledger
x-pryvd:
  standby: continuous
  routes: { ledger.example: app-8003 }
x-common: &common
  image: localhost/ledger:1
  restart: always
  stop_signal: SIGKILL
services:
  app:
    <<: *common
    command: [/usr/bin/python3, -S, /app.py, 10.77.0.254]
    ports: ["8000:8000", "8001:8001/udp", "8003:8003"]
    volumes: [data:/data]
  redis:
    <<: *common
    command: [redis-server, --appendonly, "yes", --protected-mode, "no", --dir, /data]
    ports: ["6379:6379"]
    volumes: [redis:/data]
  db:
    <<: *common
    command: [sh, -ec, "test -e /data/ready || { cp -a /empty/. /data; sync /data/* /data/*/*; touch /data/ready; }; exec mariadbd --user=root --datadir=/data --skip-grant-tables --skip-name-resolve --innodb-log-file-size=8M"]
    ports: ["3306:3306"]
    volumes: [db:/data]
  outsider:
    <<: *common
    profiles: [tools]
    network_mode: host
    volumes: [data:/data]
volumes: { data: {}, redis: {}, db: {} }
