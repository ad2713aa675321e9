# Tells clients which core holds a user. It is stateless, so any number of instances can run on any node.
component: registry
artifact: bin/registry.tar.gz      # built by `make build`
command: [./registry]
# The list of cores is rendered again when a core is added or its health changes. The registry reloads it without a restart.
files:
  - path: cores.json
    template: "{{ instances.core | json }}"
    on_change: { signal: SIGHUP }
ports: { http: auto }
checks:
  - http: /health
    every: 1s
home: anywhere
resources: { cpu: 100m, memory: 128MiB }
routes:
  registry.example: http
priority: 80
