# Settings of this node; see man 5 pryvd.yaml. All are optional. Components and variables are stored in the cluster, not here.
# Validate with: pryvd check-config /etc/pryvd/pryvd.yaml
# Apply with: systemctl restart pryvd (if only log_level changed: systemctl reload pryvd)

#name: n1                       # default: the host name
#advertise: n1.example          # address at which peers reach this node; default: the source address of connections to peers
#listen: 0.0.0.0:7411           # "[::]:7411" also accepts IPv6
#datacenter: default
#group: default
#tags:
#  disk: ssd
#duties: [manager, worker]      # this is the default; the other duties are router and logs
#log_level: info
#http: on                       # serves the dashboard and metrics at http://localhost:7412/ to all local users
#dns: on                        # resolves the host names of routes at 127.0.0.1:7453
#statsd: on                     # accepts metrics from instances (UDP port 8125 on loopback)
#statsd_forward: metrics:8125   # sends the metrics of the instances and the daemon to a StatsD server
#otlp: http://localhost:4318    # sends metrics to an OpenTelemetry receiver
#logs_to: syslog://localhost    # on a log collector: sends its lines to syslog, or with http:// to OpenTelemetry

# With these settings, a machine created from an image joins automatically at its first start:
#peers:
#  - n1.example
#  - n2.example
#token_file: /etc/pryvd/join-token     # mode 0600; created with pryvd token create
#tag_plugins: /etc/pryvd/tags.d        # executables that print key=value
#container_engine: /run/podman/podman.sock
#artifact_space_mb: 10240
