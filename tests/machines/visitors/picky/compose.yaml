name: picky
x-pryvd:
  standby: continuous
  constraints: [{ tag: node, is: [NODES] }]
  routes: { picky.prod.example.com: web }
services:
  web:
    image: python:3.11-alpine
    command: [python3, /picky.py]
    expose: [8001]
    volumes: ["./picky.py:/picky.py:ro", "data:/data", "/srv/picky:/machine:ro"]
    restart: always
    healthcheck: { test: [CMD, python3, -c, "import os; exit(os.path.exists('/machine/sick'))"], interval: 3s }
volumes:
  data:
