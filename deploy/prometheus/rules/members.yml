# Alerts about schedulers and workers.
groups:
  - name: members
    interval: 5s
    rules:
      - record: belfry:schedulers:up
        expr: 'sum(up{job=~"belfry-scheduler|belfry-up"}) or vector(0)'
      # A new installation has two minutes for its first scheduler, and then as long for
      # the owners of its shards and the first worker of each cluster.
      - alert: NoScheduler
        expr: 'belfry:schedulers:up == 0 and (max_over_time(belfry:schedulers:up[3m]) > 0 or belfry:schedulers:up offset 2m)'
        for: 20s
        labels:
          severity: sev1
          notify: page
          component: scheduler
        annotations:
          summary: 'all schedulers are down, so jobs are not being scheduled'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NoScheduler.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 30s
          caused_by: 'kill -9 of all schedulers'
      # Shards are also missing from the sum if Prometheus does not reach a scheduler that
      # works. So another one must say that it has not loaded its shards. It says so 7 s
      # after the last owner's death.
      - alert: ShardsWithoutOwner
        expr: |-
          sum(belfry_scheduler_shards) < max(belfry_scheduler_shards_expected)
            and on () min(belfry_unready{code="starting",job=~"belfry-scheduler|belfry-up"}) == 0
            and on () max(belfry_unready{code=~"starting|shard_not_loaded",job=~"belfry-scheduler|belfry-up"}) == 1
            and on () (max_over_time(sum(belfry_scheduler_shards)[3m:5s]) >= max(belfry_scheduler_shards_expected)
              or belfry_scheduler_shards_expected offset 2m)
        for: 10s
        labels:
          severity: sev1
          notify: page
          component: scheduler
        annotations:
          summary: 'some jobs are not running, because only {{ $value }} of the groups of jobs (shards) have a scheduler. Run belfry doctor'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ShardsWithoutOwner.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 30s
          caused_by: 'a shard record of a later release in `state`'
      - alert: SchedulersDoNotStart
        expr: 'min(belfry_unready{code="starting",job=~"belfry-scheduler|belfry-up"}) == 1'
        for: 5m
        labels:
          severity: sev1
          notify: page
          component: scheduler
        annotations:
          summary: 'no scheduler has finished starting after several minutes, so jobs are not being scheduled. See their logs'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/SchedulersDoNotStart.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 5m30s
          caused_by: 'schedulers started without Kafka'
      - alert: CutOffFromKafka
        expr: 'avg(belfry_unready{code="kafka_silent"}) > 0.5'
        for: 15s
        labels:
          severity: sev1
          notify: page
          component: kafka
        annotations:
          summary: '{{ $value | humanizePercentage }} of the schedulers and workers cannot reach Kafka'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/CutOffFromKafka.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'all brokers frozen'
      - alert: ClusterWithoutWorkers
        expr: |-
          max by (cluster) (belfry_scheduler_workers) == 0
            and on (cluster) (max_over_time(belfry_scheduler_workers[3m]) > 0 or belfry_scheduler_workers offset 2m)
        for: 5s
        labels:
          severity: sev1
          notify: page
          component: worker
        annotations:
          summary: 'cluster {{ $labels.cluster }} has no live worker'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ClusterWithoutWorkers.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 30s
          caused_by: 'kill -9 of the last worker'
      - alert: WorkerHoldsRuns
        expr: 'max by (cluster, instance) (belfry_worker_overdue_runs) > 0'
        for: 30s
        labels:
          severity: sev2
          notify: page
          component: worker
        annotations:
          summary: 'worker {{ $labels.instance }} is not starting {{ $value }} overdue runs. Check its log'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/WorkerHoldsRuns.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: '`events` cannot be written to'
      - alert: ExecutorUnhealthy
        expr: 'min by (cluster, instance, executor) (belfry_worker_executor_healthy) == 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: worker
        annotations:
          summary: 'worker {{ $labels.instance }} cannot run {{ $labels.executor }} jobs. Run belfry doctor on its host'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ExecutorUnhealthy.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m30s
          caused_by: 'the container engine stopped'
      - alert: PartDown
        # ExecutorUnhealthy covers the executors.
        expr: 'max by (instance, part) (belfry_part_down{part!~"container|kubernetes|microvm"}) == 1'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: members
        annotations:
          summary: 'the optional part {{ $labels.part }} of {{ $labels.instance }} is down. Jobs continue. Run belfry status'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/PartDown.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 1m30s
          caused_by: 'the identity provider stopped'
      - alert: WorkerOverloaded
        expr: 'sum by (cluster, instance) (rate(belfry_worker_returns_total{reason="no_slot"}[5m])) > 0.5'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: worker
        annotations:
          summary: 'worker {{ $labels.instance }} is overloaded: it hands {{ $value | humanize }} runs a second back to the scheduler because it has no free slot. Add workers, or raise --slots'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/WorkerOverloaded.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 10m
          caused_by: 'more runs than slots'
      - alert: MemberDown
        expr: 'up{job=~"belfry-scheduler|belfry-worker|belfry-server|belfry-up"} == 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: members
        annotations:
          summary: '{{ $labels.job }} {{ $labels.instance }} does not answer'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/MemberDown.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 2m
          caused_by: 'kill -9 of one of several members'
      - alert: MemberUnready
        expr: 'max by (job, instance, code) (belfry_unready{code!~"starting|leaving|kafka_silent|disk_full|disk_errors|broker_deaf|executor_unhealthy"}) == 1'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: members
        annotations:
          summary: 'the Belfry process at {{ $labels.instance }} is not ready ({{ $labels.code }}). Check its log'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/MemberUnready.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 2m
          caused_by: 'a queue''s rights taken away'
      - alert: EmbeddedBrokerBroken
        expr: 'max by (instance, code) (belfry_unready{code=~"disk_full|disk_errors|broker_deaf"}) == 1'
        for: 15s
        labels:
          severity: sev1
          notify: page
          component: kafka
        annotations:
          summary: 'the embedded broker of {{ $labels.instance }} cannot store records, so runs do not start: {{ $labels.code }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/EmbeddedBrokerBroken.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'the disk of `belfry up` filled'
      - alert: CommitsStuck
        expr: 'max by (instance) (belfry_scheduler_open_transaction_seconds) > 8'
        for: 15s
        labels:
          severity: sev2
          notify: page
          component: kafka
        annotations:
          summary: 'a Kafka transaction of {{ $labels.instance }} has been open for {{ $value | humanizeDuration }}, which delays runs. Check Kafka, and the log of that process'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/CommitsStuck.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 45s
          caused_by: 'a transaction coordinator frozen'
      - alert: CommitsSlow
        expr: 'histogram_quantile(0.99, sum by (le) (rate(belfry_scheduler_transaction_seconds_bucket[10m]))) > 1'
        for: 10m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'Kafka is slow, so runs may start late: transactions take {{ $value | humanizeDuration }} at the 99th percentile'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/CommitsSlow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 15m
          caused_by: 'slow brokers'
      - alert: ShardsGivenUp
        expr: 'sum by (class) (increase(belfry_scheduler_given_up_total{class!="closed"}[10m])) > 5'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: scheduler
        annotations:
          summary: 'errors ({{ $labels.class }}) interrupted the schedulers {{ $value | humanize }} times in 10 minutes, so runs may start late. See their logs'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ShardsGivenUp.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 2m
          caused_by: 'a broker frozen for a while'
      - alert: ClocksDiffer
        expr: 'max by (instance) (abs(belfry_scheduler_clock_offset_seconds)) > 0.5'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: 'the clock of a scheduler or worker differs by {{ $value | humanizeDuration }} from that of {{ $labels.instance }}. Run belfry doctor to find it, and check its NTP'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ClocksDiffer.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 2m
          caused_by: 'a clock set ahead by two seconds (libfaketime)'
      - alert: ClockJumped
        expr: 'sum by (instance) (increase(belfry_scheduler_clock_jumps_total[15m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: 'the clock of {{ $labels.instance }} jumped. Check its time synchronization (NTP)'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ClockJumped.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 1m
          caused_by: 'the clock set while a scheduler runs'
      - alert: EventsUnread
        expr: 'max by (instance, shard) (belfry_scheduler_events_lag_records) > 10000'
        for: 2m
        labels:
          severity: sev3
          notify: ticket
          component: scheduler
        annotations:
          summary: 'a scheduler has not yet read {{ $value | humanize }} reports from workers (shard {{ $labels.shard }}), so retries and waiting runs start late. Check its load and Kafka'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/EventsUnread.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 3m
          caused_by: 'a scheduler without processor time'
      - alert: NameTakenTwice
        # Two schedulers count each worker that was replaced before it had left, also one
        # that had died. So ten mean five replacements.
        expr: 'sum(increase(belfry_scheduler_replaced_total[10m])) > 10'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: members
        annotations:
          summary: 'two workers may have the same --name, or one keeps crashing. Run belfry members to see which one keeps restarting'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NameTakenTwice.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: 'two workers under one name'
      - alert: KeeperDied
        expr: 'sum by (instance) (increase(belfry_keeper_deaths_total[10m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: worker
        annotations:
          summary: 'the process that supervises commands on {{ $labels.instance }} died, which killed them. Run belfry runs to see which failed'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/KeeperDied.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: 'kill -9 of a keeper'
      - alert: MemberCrashed
        expr: 'max by (job, instance) (time() - (belfry_crash_timestamp_seconds > 0)) < 900'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: members
        annotations:
          summary: '{{ $labels.job }} {{ $labels.instance }} crashed {{ $value | humanizeDuration }} ago'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/MemberCrashed.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: 'kill -QUIT of a worker that is started again'
      - alert: MemoryNearLimit
        expr: 'max by (instance) (belfry_cgroup_memory_used_bytes / (belfry_cgroup_memory_limit_bytes > 0)) > 0.9'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: '{{ $labels.instance }} uses {{ $value | humanizePercentage }} of the memory limit of its container or service, and may be killed'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/MemoryNearLimit.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 10m
          caused_by: 'a command that takes memory'
      - alert: KafkaConnectionsFail
        expr: 'sum by (instance) (rate(belfry_kafka_connect_errors_total[5m])) > 0.2'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: '{{ $labels.instance }} fails to connect to brokers {{ $value | humanize }} times a second'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/KafkaConnectionsFail.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 10m
          caused_by: 'one of three brokers stopped'
      - alert: CertificateEnds
        expr: 'min by (instance) ((belfry_certificate_end_timestamp_seconds > 0) - time()) < 14 * 86400'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'the certificate of {{ $labels.instance }} expires in {{ $value | humanizeDuration }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/CertificateEnds.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'a certificate of some days'
      - alert: JoinFileEnds
        expr: 'min((belfry_join_file_end_timestamp_seconds > 0) - time()) < 30 * 86400'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'the credentials (join file) of a host expire in {{ $value | humanizeDuration }}. Run belfry host list to find it, then belfry host renew'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/JoinFileEnds.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'a join file of some days'
      - alert: TokenExpires
        expr: 'max(belfry_tokens_expiring) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'tokens that are in use expire soon or have just expired: {{ $value }}. Run belfry doctor to find them, then belfry token rotate'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/TokenExpires.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'a token of some minutes'
      # The three kinds that it leaves out have the alerts above.
      - alert: ExpiresSoon
        expr: 'max by (kind) (belfry_expiring{kind!~"kafka_certificate|join_file|token"}) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'something expires soon or has expired, and then stops work ({{ $labels.kind }}). Run belfry status to see what to do'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ExpiresSoon.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'a calendar of some days'
