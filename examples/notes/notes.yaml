# The service of `make demo`. It keeps a SQLite database and uploads, and each write is mirrored to a second node.
# It has no passwords, so run it only where all clients are trusted.
component: notes
artifact: notes.py
command: [python3, "${PRYVD_ARTIFACT}/notes.py"]
ports: { http: auto }
checks:
  - http: /
    every: 1s
routes:
  notes.example: http
standby: continuous
