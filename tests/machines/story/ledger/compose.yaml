name: ledger
x-pryvd: { standby: continuous }
services:
  ledger:
    image: python:3.11-alpine
    command: [python3, /ledger.py, 10.77.0.100, "7000"]
    volumes: ["./ledger.py:/ledger.py:ro", "data:/data"]
    restart: always
volumes:
  data:
