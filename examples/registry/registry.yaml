# Tells clients which core holds a user. It is stateless, so any number of instances can run on any node.
# Clients on other machines need a password, and send it as a bearer token: pryvd var generate example.password
component: registry
artifact: bin/registry.tar.gz      # built by `make build`
command: [./registry]
# The list of cores is rendered again when a core is added or its health changes. The registry reloads it without a restart.
files:
  - path: cores.json
    template: "{{ instances.core | json }}"
    on_change: { signal: SIGHUP }
  - path: password
    template: '{% if var contains "example.password" %}{{ var.example.password }}{% endif %}'
ports: { http: auto }
checks:
  - http: /health
    every: 1s
home: anywhere
resources: { cpu: 100m, memory: 128MiB }
routes:
  registry.example: http
priority: 80
