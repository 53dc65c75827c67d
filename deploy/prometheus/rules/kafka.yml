# Alerts about Kafka and ZooKeeper, from the metrics of deploy/jmx. Leave this file out
# if other people look after Kafka.
groups:
  - name: kafka
    interval: 5s
    rules:
      # 1 if a broker answers, else 0. A separate exporter is up without its broker, and
      # Kubernetes removes the target of a deleted pod, so `up` alone misses both. A broker
      # that is no target any more counts as down for an hour.
      - record: belfry:broker:up
        expr: |-
          max by (job, instance) (up{job="kafka"} unless on (job, instance) jmx_scrape_error == 1)
            or 0 * max by (job, instance) (max_over_time(up{job="kafka"}[1h]))
      # An active controller writes twice a second, which all other nodes read. With
      # ZooKeeper it does not, so all brokers must answer before none counts as active.
      # One that has lost ZooKeeper calls itself active, but can decide nothing.
      # A Kafka that starts has a minute for its first election.
      - alert: NoActiveController
        expr: |-
          (max(delta(kafka_raft_high_watermark[15s])) == 0
            or max(max_over_time(kafka_server_zookeeper_connected[15s])) == 0
            or sum(kafka_controller_active_controllers) == 0 and on () min(belfry:broker:up) == 1)
            and on () (max_over_time(kafka_controller_active_controllers[2m]) > 0 or belfry:broker:up offset 1m == 1)
        for: 5s
        labels:
          severity: sev1
          notify: page
          component: kafka
        annotations:
          summary: 'Kafka has no active controller'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NoActiveController.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 30s
          caused_by: 'two of three controllers killed'
      - alert: OfflinePartitions
        expr: 'max(kafka_controller_offline_partitions) > 0'
        for: 5s
        labels:
          severity: sev1
          notify: page
          component: kafka
        annotations:
          summary: '{{ $value }} Kafka partitions have no leader, and cannot be read or written'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/OfflinePartitions.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 30s
          caused_by: 'a broker with the only replica killed'
      - alert: UnderMinIsr
        expr: 'sum(kafka_server_under_min_isr_partitions) > 0'
        for: 5s
        labels:
          severity: sev1
          notify: page
          component: kafka
        annotations:
          summary: '{{ $value }} Kafka partitions reject writes, because too few of their replicas are in sync'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/UnderMinIsr.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 30s
          caused_by: 'two of three brokers killed'
      - alert: UnderReplicated
        expr: 'sum(kafka_server_under_replicated_partitions) > 0'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: '{{ $value }} partitions lack a replica'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/UnderReplicated.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 7m
          caused_by: 'one of three brokers killed'
      - alert: BrokerDown
        expr: 'belfry:broker:up == 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'broker {{ $labels.instance }} does not answer'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/BrokerDown.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 2m
          caused_by: 'one of three brokers killed'
      - alert: UncleanElection
        expr: 'sum(increase(kafka_controller_unclean_elections_total[10m])) > 0'
        for: 0s
        labels:
          severity: sev2
          notify: ticket
          component: kafka
        annotations:
          summary: 'a replica that was not in sync was made leader: acknowledged records may be lost'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/UncleanElection.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'an unclean election asked for'
      - alert: LogDirOffline
        expr: 'max by (instance) (kafka_server_offline_log_dirs) > 0'
        for: 30s
        labels:
          severity: sev2
          notify: ticket
          component: kafka
        annotations:
          summary: 'broker {{ $labels.instance }} has {{ $value }} offline log directories'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/LogDirOffline.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 1m
          caused_by: 'a broker''s folder taken away'
      - alert: RequestHandlersBusy
        expr: min by (instance) (kafka_server_request_handler_idle_ratio) < 0.3
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'Kafka broker {{ $labels.instance }} is overloaded: its request threads are idle only {{ $value | humanizePercentage }} of the time'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RequestHandlersBusy.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 10m
          caused_by: 'a load test'
      - alert: KafkaRequestsSlow
        expr: 'max by (instance, request) (kafka_network_request_total_milliseconds{request="Produce",quantile="0.99"}) > 1000'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'Kafka broker {{ $labels.instance }} is slow: {{ $labels.request }} requests take {{ $value }} ms at the 99th percentile'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/KafkaRequestsSlow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 10m
          caused_by: 'a slow disk'
      - alert: ZooKeeperDown
        expr: 'up{job="zookeeper"} == 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'ZooKeeper {{ $labels.instance }} does not answer'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ZooKeeperDown.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 2m
          caused_by: 'one of three ZooKeepers killed'
      - alert: ZooKeeperSlow
        expr: 'max by (instance) (zookeeper_avg_latency) > 50'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'ZooKeeper {{ $labels.instance }} is slow, which can delay Kafka: it answers in {{ $value }} ms on average. Check its disk and load'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/ZooKeeperSlow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 7m
          caused_by: 'a slow disk below ZooKeeper'
      # The verification producer sends 1,200 messages a second while it runs.
      - alert: VerificationSlow
        expr: 'sum(rate(belfry_verify_acknowledged_total[15s])) < 800'
        for: 10s
        labels:
          severity: sev2
          notify: page
          component: kafka
        annotations:
          summary: 'Kafka is slow or down: it accepts only {{ $value | humanize }} test messages a second from the monitoring producer'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/VerificationSlow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 25s
          caused_by: 'brokers that hang while test/faults/verify runs'
      # MirrorMaker copies a heartbeat each second, so a mirror that copies nothing
      # stands still.
      - alert: MirrorLag
        expr: 'max by (target) (kafka_mirror_latency_seconds) > 60 or sum by (target) (increase(kafka_mirror_records_total[1m])) == 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: kafka
        annotations:
          summary: 'MirrorMaker is more than a minute behind in copying the topics to {{ $labels.target }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/MirrorLag.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-kafka{{ end }}'
          detect_within: 3m
          caused_by: 'the Kafka to which MirrorMaker copies frozen'
