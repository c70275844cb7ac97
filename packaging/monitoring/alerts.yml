# Alert rules for Prometheus. They take the scrape job to be called `troupe`:
#
#   rule_files: [/usr/share/doc/troupe/examples/monitoring/alerts.yml]
#   scrape_configs:
#     - job_name: troupe
#       static_configs: [{ targets: ["127.0.0.1:18083"] }]
#
# The series of groups, rules and back ends, which alerts and KEDA read, need the API key of a
# viewer once a tenant exists, and from other machines once any key or dashboard user exists.
# `troupe ctl api-key create prometheus --role viewer` prints KEY:SECRET for this line of the job:
#
#       basic_auth: { username: KEY, password_file: /etc/prometheus/troupe-secret }
#
# A node must keep its label `instance` across restarts. In Kubernetes, where a pod's address
# changes, replace static_configs with:
#
#       kubernetes_sd_configs: [{ role: pod, namespaces: { names: [default] } }]
#       relabel_configs:
#         - source_labels:
#             [__meta_kubernetes_pod_label_app, __meta_kubernetes_pod_container_port_name]
#           regex: troupe(-edge)?;http
#           action: keep
#         - { source_labels: [__meta_kubernetes_pod_name], target_label: instance }
#
# `critical`: clients notice it now. `warning`: they will if nobody looks.
groups:
  - name: troupe
    rules:
      - alert: TroupeDown
        # A target that service discovery has dropped has no `up` at all. It counts as down for
        # an hour, and a job without any target for as long as that lasts.
        expr: >-
          up{job="troupe"} == 0
          or (last_over_time(up{job="troupe"}[1h]) unless on (instance) up{job="troupe"})
          or absent_over_time(up{job="troupe"}[1h])
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ or $labels.instance "Troupe" }} does not answer'
          description: The node is down, or Prometheus cannot find or reach its HTTP listener.
          runbook: "systemctl status troupe; journalctl -u troupe; docs/operating/troubleshooting.md#the-broker-does-not-start"

      - alert: TroupeRestarts
        expr: resets(troupe_uptime_seconds[1h]) > 2
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has started {{ $value }} times within an hour"
          description: The process exits or is killed repeatedly.
          runbook: "journalctl -u troupe has the reason and the exit code; docs/operating/operations.md#exit-codes"

      - alert: TroupeNamesHidden
        expr: troupe_metrics_names_hidden == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is scraped without an API key"
          description: The series of groups, rules and back ends are missing, so their alerts cannot fire.
          runbook: "Give the scrape job the key of a viewer; docs/reference/monitoring.md#who-sees-which-metrics"

      - alert: TroupeAlarm
        # What has an alert of its own below is left out.
        expr: troupe_alarm_active{name!~"backup_.*|site_lagging|disk_low|disk_full|overload|certificate:.*|shard_without_leader|node_missing:.*|node_disk_.*|node_slow:.*|sink_stalled:.*|rule_stopped:.*|dead_letters.*|backend_failing:.*"} == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.name }}"
          description: The broker has raised this alarm itself.
          runbook: "troupe ctl alarms has the message; docs/operating/alarms.md#respond-to-an-alarm"

      - alert: TroupeCertificateEnds
        expr: troupe_alarm_active{name=~"certificate:.*"} == 1
        for: 1h
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.name }} expires soon"
          description: After it expires, clients that verify it cannot connect.
          runbook: "Renew the file, then troupe ctl reload; docs/operating/tls.md#add-a-tls-listener, docs/operating/node-certificates.md#renew-a-nodes-certificate"

      - alert: TroupeOverload
        expr: troupe_overload_level >= 2
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} slows publishers down"
          description: More data is queued in the node than its limit allows. At level 3 connections are refused.
          runbook: "troupe ctl top shows who sends and who does not read; docs/operating/overload.md#relieve-an-overloaded-broker"

      - alert: TroupeMessagesLate
        expr: max by (instance) (troupe_hop_recent_seconds{hop=~"acknowledged|whole",percentile="99"}) > 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "Messages take {{ $value | humanizeDuration }} on {{ $labels.instance }}"
          description: More than one in a hundred PUBACKs or deliveries take longer than a second.
          runbook: "troupe ctl hops names the slowest stage; docs/operating/troubleshooting.md#messages-are-late"

      - alert: TroupeMessagesDropped
        expr: >-
          sum by (instance) (rate(troupe_delivery_dropped_queue_full[10m])
          + rate(troupe_delivery_dropped_qos0_msg[10m])
          + rate(troupe_delivery_dropped_over_share[10m])) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} drops {{ $value | humanize }} messages a second"
          description: Receivers do not keep up with what is sent to them.
          runbook: "docs/operating/troubleshooting.md#a-message-does-not-arrive names the counters and what to do"

      - alert: TroupeGroupLags
        # Every node reports the lag of the whole cluster.
        expr: max by (namespace, group, topic) (troupe_group_lag_seconds) > 60
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The group {{ $labels.group }} on {{ $labels.topic }} is {{ $value | humanizeDuration }} behind"
          description: Its members are too few, hang or are away. The messages wait on the disk.
          runbook: "troupe ctl groups list shows each member; docs/operating/monitoring.md#scale-backends-by-their-lag"

      - alert: TroupeLoginsRefused
        expr: rate(troupe_authentication_failure[10m]) > 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} refuses {{ $value | humanize }} logins a second"
          description: Someone is guessing passwords, or devices have outdated ones.
          runbook: "journalctl -u troupe | grep connect.refused names them; docs/operating/troubleshooting.md#my-client-cannot-connect"

      - alert: TroupeBackendFails
        expr: troupe_backend_up == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: the {{ $labels.kind }} back end {{ $labels.id }} fails"
          description: Clients that depend on it cannot log in, and connected ones lose their access within ten minutes.
          runbook: "troupe ctl backends list shows the reason; docs/operating/backends.md#managing-back-ends"

      - alert: TroupeBackendQueueFull
        expr: increase(troupe_backend_queue_full[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }}: too many clients wait for the back end {{ $labels.id }}"
          description: The back end answers more slowly than clients arrive, so some are refused.
          runbook: "Check the back end, then raise its pool_size; docs/operating/backends.md#managing-back-ends"

      - alert: TroupeFilesRunOut
        expr: process_open_fds{job="troupe"} / process_max_fds{job="troupe"} > 0.9
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }} has {{ $value | humanizePercentage }} of its files open"
          description: At the limit of open files, no further client can connect.
          runbook: "Raise LimitNOFILE with systemctl edit troupe; docs/operating/operations.md#sizing"

      - alert: TroupeDiskLow
        expr: troupe_storage_disk_level == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} has little space on its disk"
          description: Free space is below storage.low_space. Messages for clients with a large backlog are refused.
          runbook: "troupe ctl backlog shows whose messages wait; docs/operating/troubleshooting.md#the-disk-fills-up"

      - alert: TroupeDiskFull
        expr: troupe_storage_disk_level == 2
        labels: { severity: critical }
        annotations:
          summary: "The disk of {{ $labels.instance }} is full"
          description: Less than storage.full_space is free. A single node refuses messages that need the disk.
          runbook: "Make room or end old sessions; docs/concepts/durability.md#a-full-or-failing-disk"

      - alert: TroupeDiskSlow
        expr: >-
          rate(troupe_storage_log_write_seconds_total[10m])
          / rate(troupe_storage_log_groups_total[10m]) > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} waits {{ $value | humanizeDuration }} for its disk"
          description: The acknowledgement of each durable message waits equally long.
          runbook: "Look for others that use the disk; docs/operating/troubleshooting.md#messages-are-late"

      - alert: TroupeClockJumped
        expr: troupe_storage_clock_jump_seconds > 0
        labels: { severity: warning }
        annotations:
          summary: "The clock of {{ $labels.instance }} was wrong at its start"
          description: Sessions and messages may expire too late.
          runbook: "Set the clock, then restart the broker; docs/concepts/durability.md#wills-expiry-delayed-messages"

      - alert: TroupeBackupFails
        # Every node reports the failures of the whole cluster.
        expr: max(troupe_backup_schedule_failures) > 0
        for: 30m
        labels: { severity: warning }
        annotations:
          summary: "{{ $value }} attempts at a scheduled backup have failed"
          description: The broker keeps trying, and deletes no older backup meanwhile.
          runbook: "troupe ctl backups schedule shows the reason; docs/operating/backup-schedule.md#when-a-run-fails"

      - alert: TroupeBackupOverdue
        expr: max(troupe_alarm_active{name="backup_overdue"}) == 1
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: Two scheduled backups were missed
          description: A restore would lose everything since the last successful backup.
          runbook: "troupe ctl backups schedule shows the reason; docs/operating/backup-schedule.md#when-a-run-fails"

  - name: troupe-rules
    rules:
      - alert: TroupeActionStalled
        expr: troupe_alarm_active{name=~"sink_stalled:.*"} == 1
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.name }}"
          description: The action's target accepts no messages. They wait on the disk, which fills up.
          runbook: "troupe ctl rules list shows the target's error; docs/concepts/rules.md#when-something-fails"

      - alert: TroupeActionLags
        expr: troupe_action_lag_seconds > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The action {{ $labels.id }} is {{ $value | humanizeDuration }} behind"
          description: The target accepts messages more slowly than they arrive.
          runbook: "Check the target, then raise the action's batch size or workers; docs/concepts/rules.md#when-something-fails"

      - alert: TroupeActionDrops
        expr: sum by (id) (increase(troupe_action_dropped[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: "The action {{ $labels.id }} drops QoS 0 messages or events"
          description: They are not stored, and the action's queue in memory is full.
          runbook: "Set store_qos0 in the rule, or publish with QoS 1; docs/concepts/rules.md#limits"

      - alert: TroupeRuleStopped
        expr: troupe_alarm_active{name=~"rule_stopped:.*"} == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: "{{ $labels.instance }}: {{ $labels.name }}"
          description: The rule's messages wait on the disk until it is fixed and saved again.
          runbook: "troupe ctl rules list shows the reason; docs/concepts/rules.md#when-something-fails"

      - alert: TroupeRuleFails
        expr: sum by (id) (increase(troupe_rule_failed_exception[10m])) > 0
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "The SQL of the rule {{ $labels.id }} fails on some messages"
          description: These messages produce no output.
          runbook: "The rule's page in the dashboard shows the last error; docs/concepts/rules.md#when-something-fails"

      - alert: TroupeSourceDown
        # One node runs a source, and the others report 0 for it.
        expr: max by (id) (troupe_source_status) == 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "The source {{ $labels.id }} receives no messages"
          description: The source is paused, or it cannot reach the remote broker.
          runbook: "troupe ctl rules list shows the reason; docs/concepts/rules.md#when-something-fails"

      - alert: TroupeDeadLetters
        # Every node reports the dead letters of the whole cluster.
        expr: max by (queue) (troupe_dead_letters) > 0
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.queue }} has {{ $value }} dead letters"
          description: These acknowledged messages have not reached their target or consumer.
          runbook: "Fix the cause, then replay or purge them; docs/concepts/rules.md#dead-letters"

      - alert: TroupeDeadLetterStoreFull
        expr: max(troupe_alarm_active{name="dead_letters_full"}) == 1
        labels: { severity: critical }
        annotations:
          summary: The dead-letter store is full
          description: An action stops at its next rejected message until there is room again.
          runbook: "Replay or purge dead letters; docs/concepts/rules.md#dead-letters"

  - name: troupe-cluster
    rules:
      - alert: TroupeShardsWithoutLeader
        # A standby node that is cut off sees no leader, while the active site serves.
        expr: max(troupe_cluster_shards_without_leader unless troupe_site_active == 0) > 0
        for: 30s
        labels: { severity: critical }
        annotations:
          summary: "{{ $value }} shards have no leader"
          description: Their messages and sessions wait. A majority of the nodes is missing or cannot reach each other.
          runbook: "troupe ctl cluster status on each node; docs/operating/node-failures.md#handle-the-failure-of-a-node, docs/operating/node-failures.md#a-majority-is-lost"

      - alert: TroupeNodeMissing
        expr: troupe_cluster_nodes_up < troupe_cluster_nodes
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} hears of {{ $value }} nodes alone"
          description: Of three nodes, the next one that fails stops the cluster.
          runbook: "Start the node that troupe ctl cluster status names; docs/operating/node-failures.md#a-node-that-does-not-start"

      - alert: TroupeNodeDiskFull
        expr: max by (node) (troupe_cluster_node_disk_full) == 1
        labels: { severity: critical }
        annotations:
          summary: "The disk of node {{ $labels.node }} is full"
          description: The other nodes go on without it. If no majority has space, all nodes refuse new messages.
          runbook: "Free space on that node, and it catches up by itself; docs/operating/node-failures.md#handle-the-failure-of-a-node"

      - alert: TroupeNodeDiskSlow
        expr: max by (node) (troupe_cluster_node_disk_slow) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "The disk of node {{ $labels.node }} is slow"
          description: The node leaves leadership to faster nodes. If another node fails, all clients may wait for this disk.
          runbook: "Check the disk and what else uses it; docs/operating/node-failures.md#handle-the-failure-of-a-node"

      - alert: TroupeNodeSlow
        expr: max by (node) (troupe_cluster_node_slow) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: "Node {{ $labels.node }} answers much later than the other nodes"
          description: The node leaves leadership to faster nodes, and its own clients are served slowly.
          runbook: "Check its CPU limit and load, and its network for packet loss; docs/operating/node-failures.md#a-slow-node"

      - alert: TroupeReplicaBehind
        expr: troupe_cluster_replica_lag_seconds > 10
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} is {{ $value | humanizeDuration }} behind {{ $labels.node }}"
          description: It cannot keep up, and is of no help if another node fails.
          runbook: "Compare its processors and disk with the others'; docs/operating/monitoring.md#cluster-health"

      - alert: TroupeSiteLagging
        expr: max(troupe_alarm_active{name="site_lagging"}) == 1
        for: 1m
        labels: { severity: warning }
        annotations:
          summary: The standby site lags
          description: A promotion would lose more than cluster.standby_max_lag allows, and a switchover is refused.
          runbook: "troupe ctl site status; docs/operating/standby.md#watch-the-recovery-point"

      - alert: TroupeElections
        expr: increase(troupe_cluster_terms_total[30m]) > 100 and troupe_uptime_seconds > 3600
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: "{{ $labels.instance }} sees leaders change again and again"
          description: Nodes do not answer each other in time.
          runbook: "Look for slow disks and a bad network, then raise cluster.election_timeout; docs/operating/monitoring.md#cluster-health"
