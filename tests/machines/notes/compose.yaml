name: notes
x-pryvd:
  ports: { web: { part: web, port: 8000 } }
  routes: { notes.example.com: web }
  home: standby
  standby: 10s
services:
  web:
    image: localhost/notes:1
    restart: unless-stopped
    command: httpd -f -p 8000 -h /www
    stop_signal: SIGKILL
    depends_on:
      db: { condition: service_healthy }
  db:
    image: localhost/notes:1
    restart: unless-stopped
    command: database
    user: "999"
    volumes: ["db:/var/lib/postgresql"]
    healthcheck: { test: pg_isready -h 127.0.0.1, interval: 3s, retries: 30 }
volumes:
  db:
