# notes.yaml for machines without FUSE. A failover loses the writes since the last sync.
component: notes
artifact: notes.py
command: [python3, "${PRYVD_ARTIFACT}/notes.py"]
ports: { http: auto }
checks:
  - http: /
    every: 1s
routes:
  notes.example: http
home: standby
standby: 3s
standby_after: 10s                 # the default is two minutes, so that a short outage loses nothing
