# Stores users' events. With the default `home: wait`, each instance stays on the node that has its data.
# Clients on other machines need a password, and send it as a bearer token: pryvd var generate example.password
component: core
count: 2
artifact: bin/core.tar.gz          # built by `make build`
command: [./core]
files:
  - path: password
    template: '{% if var contains "example.password" %}{{ var.example.password }}{% endif %}'
ports: { http: auto }
checks:
  - http: /health
    every: 1s
resources: { cpu: 100m, memory: 128MiB }
hooks:                             # these move a user to another core while it is in use; see UserHooks.cs
  freeze: [./core, freeze]
  thaw: [./core, thaw]
  export: { command: [./core, export], timeout: 1h }
  import: { command: [./core, import], timeout: 1h }
  verify: [./core, verify]
  delete: [./core, delete]
  user_parts: [./core, user_parts] # for `pryvd user replicate ana --to core/1 --part diary`
routes:
  core.example: http
  "{user}.read.core.example": { port: http, role: follower }    # leads to the user's replica
priority: 60
update: { healthy_for: 2s }        # a failed update is rolled back automatically while the other instance keeps serving
