# Prometheus alert rules for Polymq. Add this file to `rule_files`, and adjust the thresholds to your workload.
# The rules expect one scrape job for each broker or cluster, with "polymq" in its name.
groups:
  - name: polymq-queues
    rules:
      # Dead-letter queues hold old messages on purpose. Change the pattern if yours have other names.
      - alert: PolymqBacklogOld
        expr: max by (job, queue) (polymq_queue_oldest_message_age_seconds{queue!~"(?i).*(dlq|dead).*"}) > 900
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The oldest message in {{ $labels.queue }} has waited for {{ $value | humanizeDuration }}.'
          description: >-
            Consumers are too slow, or they keep failing on one message. Check their logs, look at the front of the queue with
            `polymq peek {{ $labels.queue }}`, and add consumers if they are merely busy.

      - alert: PolymqBacklogWithoutConsumers
        expr: >-
          max by (job, queue) (polymq_queue_idle_seconds{queue!~"(?i).*(dlq|dead).*"}) > 300
          and max by (job, queue) (polymq_queue_oldest_message_age_seconds) > 300
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'Messages wait in {{ $labels.queue }}, and nobody receives from it.'
          description: >-
            Start the consumers, or check why they cannot connect. If the queue is no longer used, delete it or the subscription
            or binding that fills it.

      - alert: PolymqQueuePaused
        expr: max by (job, queue) (polymq_queue_paused{queue!=""}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The deliveries of {{ $labels.queue }} have been paused for more than 15 minutes.'
          description: >-
            Its time to live, its retention and its length limit still apply. When the reason for the pause is gone, run
            `polymq resume {{ $labels.queue }}`.

      - alert: PolymqGroupPaused
        expr: max by (job, group) (polymq_queue_paused{group!=""}) == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'The Kafka group {{ $labels.group }} has been paused for more than 15 minutes.'
          description: >-
            The retention of its topics still applies. When the reason for the pause is gone, run
            `polymq resume kafka-group {{ $labels.group }}`.

      - alert: PolymqDeadLetters
        expr: sum by (job, queue) (increase(polymq_queue_dead_letters_total[10m])) > 0
        labels: { severity: warning }
        annotations:
          summary: 'Messages from {{ $labels.queue }} were dead-lettered in the last 10 minutes.'
          description: >-
            Open the dead-letter queue in the console to see each message's reason. Fix the consumer or the messages, and then
            redrive them.

      # A problem that belongs to no queue or topic, such as a client that cannot log in, has no label `queue`.
      - alert: PolymqConsumerProblem
        expr: >-
          sum without (instance) (polymq_resource_problems) > 0
          or sum by (job, code) (polymq_problems) > (sum by (job, code) (polymq_resource_problems) or 0 * sum by (job, code) (polymq_problems))
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The broker has found the problem {{ $labels.code }}{{ with $labels.queue }} in {{ . }}{{ end }}.'
          description: >-
            Run `polymq problems`, or open the console's front page. Both name the resource, client or target, and say what to do.

      # Remove this rule if your applications publish messages that nobody has to receive, as is usual with MQTT.
      - alert: PolymqMessagesUnrouted
        expr: increase(polymq_messages_dropped_total{reason="unrouted"}[10m]) > 0
        labels: { severity: info }
        annotations:
          summary: '{{ $labels.instance }} has dropped messages that no subscription, binding or rule matched.'
          description: >-
            `polymq problems` lists the topics and exchanges without any subscription or binding. With tracing on, the `dropped`
            events name the messages and where they were published.

  - name: polymq-store
    rules:
      - alert: PolymqDiskFillingUp
        expr: polymq_store_free_bytes < 2e9
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The store of {{ $labels.instance }} has {{ $value | humanize1024 }}B of free space left.'
          description: >-
            Sends will be rejected below STORE_MIN_FREE_BYTES. Enlarge the volume or the NATS limits, or drain or purge the longest
            queues.

      - alert: PolymqStorageQuotaNearlyFull
        expr: max by (job, quota) (polymq_storage_quota_used_bytes / polymq_storage_quota_limit_bytes) > 0.9
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The channels of the storage quota {{ $labels.quota }} use over 90 % of it.'
          description: At 100 %, sends to them are refused. Consume or purge them, or raise the quota.

      - alert: PolymqDiskAlarm
        expr: polymq_disk_alarm == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} rejects sends because its store is nearly full or has fallen behind.'
          description: >-
            `GET /ready` on the node gives the reason. Free disk space, or drain or purge the longest queues. Keep the consumers
            running: the alarm ends by itself.

      - alert: PolymqMemoryAlarm
        expr: polymq_memory_alarm == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} rejects sends because memory is low.'
          description: >-
            Drain or purge the longest queues, delete unused queues, or give the node more memory and raise STORE_MEMORY_MAX_BYTES.
            Keep the consumers running: the alarm ends by itself.

      # A pause only slows down the client that does not read, so it raises no alert.
      - alert: PolymqMemoryLimitReached
        expr: increase(polymq_memory_actions_total{action=~"closed|refused"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has {{ $labels.action }} a client or its messages to stay within its memory.'
          description: >-
            The console's Memory page and the log name the connection or the resource. Fix the client that does not read or settle,
            drain the resource, or raise CONNECTIONS_MEMORY_MAX_BYTES or STORE_MEMORY_MAX_BYTES.

      - alert: PolymqSlowCommits
        expr: >-
          histogram_quantile(0.99, sum by (job, instance, le) (rate(polymq_journal_commit_duration_seconds_bucket[5m]))) > 0.25
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'One commit in 100 on {{ $labels.instance }} takes more than {{ $value | humanizeDuration }}.'
          description: >-
            Every durable send waits for a commit. Check the latency and the I/O limits of the disk. In a cluster, check the NATS
            servers and the network to them.

      - alert: PolymqStoreFailure
        expr: polymq_store_unavailable == 1
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'The store of {{ $labels.instance }} has failed or does not respond.'
          description: >-
            The node can neither accept nor deliver messages. Its log has the error. Repair the disk or NATS, and restart the node
            if it does not recover.

      # A queue's series begins with its first drop, which `increase` would miss. Drops outside queues have no label `queue`.
      - alert: PolymqMessagesDropped
        expr: >-
          (increase(polymq_queue_dropped_total[10m]) > 0 or polymq_queue_dropped_total unless polymq_queue_dropped_total offset 10m)
          and on (job, instance, reason) increase(polymq_messages_dropped_total{reason=~"queue-full|target-missing|dead-letter-unrouted|undeliverable|delivery-failed|slow-subscriber|loop|not-stored|damaged"}[10m]) > 0
          or on (job, instance, reason) increase(polymq_messages_dropped_total{reason=~"queue-full|target-missing|dead-letter-unrouted|undeliverable|delivery-failed|slow-subscriber|loop|not-stored|damaged"}[10m]) > 0
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} has dropped messages{{ with $labels.queue }} of {{ . }}{{ end }} for the reason {{ $labels.reason }}.'
          description: >-
            The monitoring page of the manual explains each reason. With tracing on, the `dropped` events name the messages and
            their resources.

      - alert: PolymqRouteBacklog
        expr: polymq_route_backlog_messages > 1000000
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'More than a million messages wait for the route {{ $labels.route }}.'
          description: >-
            `polymq resources get route` says why it waits. The queue in which a route keeps a topic's messages refuses new ones
            at ten million.

      - alert: PolymqDamagedMessages
        expr: polymq_damaged_messages_total > 0
        labels: { severity: critical }
        annotations:
          summary: '{{ $labels.instance }} has set aside messages whose stored bytes are damaged.'
          description: >-
            The log names their queues. Check the disk, stop the broker and run `polymq store verify`. The alert ends when the
            broker restarts.

  - name: polymq-nodes
    rules:
      - alert: PolymqClusterWithoutLeader
        expr: max by (job) (polymq_partitions_without_leader) > 0 or max by (job) (polymq_cluster_controller_leader) == 0
        for: 1m
        labels: { severity: critical }
        annotations:
          summary: 'A partition of the cluster {{ $labels.job }} has no leader, so its queues are unavailable.'
          description: >-
            Run `polymq cluster status`. Check that NATS has a quorum, that the nodes can reach it, and that at least one running
            node is not a gateway.

      - alert: PolymqClusterCannotLoseHost
        expr: max by (job) (polymq_cluster_can_lose_host{answer="no"}) == 1
        for: 5m
        labels: { severity: critical }
        annotations:
          summary: 'The cluster {{ $labels.job }} may stop or lose messages if a host fails.'
          description: >-
            Run `polymq cluster status`, which gives the reasons, such as a missing NATS server, a replica that lags, low storage
            or a wrong clock. Do not restart a healthy host until it says yes.

      - alert: PolymqClusterHealthUnknown
        expr: polymq_cluster_can_lose_host{answer="unknown"} == 1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: '{{ $labels.instance }} cannot tell whether its cluster can lose a host.'
          description: >-
            Run `polymq cluster status` against this node. Check its connection to NATS. If you configured NATS yourself, list
            every server in NATS_MONITOR_URL.

      - alert: PolymqDeclarationSkipped
        expr: max by (job, declaration) (polymq_cluster_declaration_skipped) == 1
        for: 2m
        labels: { severity: warning }
        annotations:
          summary: 'The cluster {{ $labels.job }} serves without the declaration {{ $labels.declaration }}.'
          description: >-
            Run `polymq cluster status`, which gives the reason. Correct the configuration and restart the nodes one by one, or
            delete the resource that conflicts with it. The leader tries again every 30 seconds.

      - alert: PolymqRestartNeeded
        expr: polymq_restart_needed == 1
        for: 15m
        labels: { severity: warning }
        annotations:
          summary: 'A changed setting of {{ $labels.instance }} does not apply until it restarts.'
          description: The node's log names the settings. Restart the node, or undo the change.

      - alert: PolymqConsumerLag
        expr: polymq_kafka_group_lag > 1000 and deriv(polymq_kafka_group_lag[15m]) > 0
        for: 5m
        labels: { severity: warning }
        annotations:
          summary: 'The consumer group {{ $labels.group }} is falling behind.'
          description: Run `polymq resources get kafka-group` with its name, and check its members and the partitions that lag.

      - alert: PolymqOverloaded
        expr: polymq_event_loop_delay_seconds{quantile="0.99"} > 0.1
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'Requests to {{ $labels.instance }} wait for the CPU.'
          description: A node uses one core. Check its CPU limit, send messages in batches, or add nodes to the cluster.

      - alert: PolymqCertificateExpiring
        expr: polymq_certificate_expiry_timestamp_seconds - time() < 21 * 86400
        for: 10m
        labels: { severity: warning }
        annotations:
          summary: 'The {{ $labels.certificate }} certificate of {{ $labels.instance }} expires within 21 days.'
          description: >-
            New connections will then fail. If Polymq issued it, run `polymq secure FOLDER --renew`, or first --new-authority
            for an authority, and install the new file. Polymq needs no restart, and nats-server needs a reload.

      - alert: PolymqDown
        expr: up{job=~".*polymq.*"} == 0
        for: 2m
        labels: { severity: critical }
        annotations:
          summary: 'Prometheus cannot scrape {{ $labels.instance }}.'
          description: Check that the process runs, read its log, and check that Prometheus can reach its API port.
