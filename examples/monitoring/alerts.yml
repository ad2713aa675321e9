# Alerts for pryvd. Every node reports the same cluster-wide metrics, so `max by (...)` removes the duplicates.
groups:
  - name: pryvd
    rules:
      - alert: PryvdHasNoLeader
        expr: max by (job) (pryvd_has_leader) == 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: No node can reach a leader, so the cluster accepts no changes. Instances keep running, except those with automatic failover.
          action: Run 'pryvd status' on any node. If a majority of the voters is permanently lost, see 'pryvd raft recover --help'.
      - alert: PryvdNodeIsCutOff
        expr: pryvd_has_leader == 0 and on (job) max by (job) (pryvd_has_leader) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} cannot reach the leader, although other nodes can.
          action: Check the node's network and TCP port 7411.
      - alert: PryvdDaemonIsDown
        expr: up{job="pryvd"} == 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The daemon at {{ $labels.instance }} is not responding.
          action: Run 'systemctl status pryvd' on that machine.
      - alert: PryvdNodeHasStopped
        expr: pryvd_running == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is not participating in its cluster.
          action: Run 'pryvd status' on that node to see why.
      - alert: PryvdNodeIsBehind
        expr: pryvd_state_age_seconds > 30 and pryvd_has_leader == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: Node {{ $labels.node }} is {{ $value | humanizeDuration }} behind the others.
          action: Check that node for a slow disk or network.
      - alert: PryvdNodesAreDead
        expr: max by (job) (pryvd_nodes{state="dead"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} nodes are dead."
          action: "Run 'pryvd node list' to see which nodes are dead."
      - alert: PryvdInstancesAreUnwell
        expr: max by (job, component, state) (pryvd_instances{state!~"healthy|done|scheduled|stopped"}) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} instances of {{ $labels.component }} are {{ $labels.state }}."
          action: "Run 'pryvd component show {{ $labels.component }}' to see the nodes and the reason."
      - alert: PryvdRunHasFailed
        expr: max by (job, component) (pryvd_runs_failed) > 0
        labels: { severity: warning }
        annotations:
          summary: The last run of {{ $labels.component }} failed.
          action: "'pryvd logs {{ $labels.component }}' shows its output. 'pryvd component trigger {{ $labels.component }}' runs it again now."
      - alert: PryvdNeedsALook
        expr: max by (job, kind) (pryvd_notices) > 0
        for: 15m
        labels: { severity: info }
        annotations:
          summary: "{{ $value }} alerts of kind {{ $labels.kind }} are open."
          action: "Run 'pryvd status' to see the alerts and the suggested actions."
      - alert: PryvdInstancesRestartOften
        expr: sum by (job, component) (increase(pryvd_instance_starts_total[10m])) > 10
        labels: { severity: warning }
        annotations:
          summary: Instances of {{ $labels.component }} were started {{ $value | humanize }} times in ten minutes.
          action: "'pryvd logs {{ $labels.component }}' shows their output."
      - alert: PryvdUpdateNeedsAPerson
        expr: max by (job, state) (pryvd_updates{state=~"waiting|halted|rolled_back"}) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} updates are {{ $labels.state }}."
          action: "Run 'pryvd status' to see the components and the suggested actions."
      - alert: PryvdJobNeedsAPerson
        expr: max by (job, state) (pryvd_jobs{state=~"waiting|halted"}) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} jobs are {{ $labels.state }}."
          action: "'pryvd job list' lists the jobs. 'pryvd job approve' lets a job continue."
      - alert: PryvdDiskIsFull
        expr: pryvd_trouble{trouble="disk_full"} == 1
        labels: { severity: critical }
        annotations:
          summary: The disk of {{ $labels.node }} is full. The daemon continues on reserved space, but instances may fail.
          action: "'pryvd status' shows what uses the space. 'pryvd component move' moves an instance to another node."
      - alert: PryvdDiskIsFillingUp
        expr: pryvd_trouble{trouble="disk_filling"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.node }} is nearly full, or will be within hours.
          action: "'pryvd status' shows what uses the space, and the time left at the current rate."
      - alert: PryvdDiskIsSlow
        expr: pryvd_raft_flush_seconds{quantile="0.99"} > 0.1 or pryvd_trouble{trouble="disk_slow"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: The disk of {{ $labels.node }} is slow. While that node is the leader, it delays every write.
          action: Check that node's kernel log for disk errors, and move other load off the disk.
      - alert: PryvdLeaderChangesOften
        expr: max by (job) (changes(pryvd_raft_term[15m])) > 3
        labels: { severity: warning }
        annotations:
          summary: The cluster elected a leader {{ $value }} times in 15 minutes.
          action: "'pryvd status' recommends another timing setting if the network or the disks are too slow for the current one."
      - alert: PryvdCertificateExpires
        expr: pryvd_certificate_expiry_timestamp_seconds - time() < 5 * 86400
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: The certificate of {{ $labels.node }} expires in {{ $value | humanizeDuration }} and was not renewed.
          action: Check the node's log for the reason. A node renews its certificate automatically if it can reach the leader.
