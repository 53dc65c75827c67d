# Decides who is told about which alert; docs/operating/pagerduty.md explains how to set this up.
# It works with Alertmanager 0.25 and later. The paths are those of a deployment: `make
# observe` and the tests replace them.
global:
  resolve_timeout: 1m
  pagerduty_url: https://events.pagerduty.com/v2/enqueue

route:
  receiver: tickets
  group_by: [alertname, cluster, installation]
  group_wait: 1s # the rules have already waited
  group_interval: 15s
  repeat_interval: 4h
  routes:
    - receiver: watchdog
      matchers: ['alertname="Watchdog"']
      group_wait: 0s
      group_interval: 30s
      repeat_interval: 1m
    - receiver: nobody
      matchers: ['notify="none"']
    # A failure of Kafka has several symptoms, in no fixed order. They share one incident.
    - receiver: pages
      matchers: ['notify="page"', 'component="kafka"']
      group_by: [installation]
      group_interval: 2s
    # Add a route and a key for each cluster that other people look after.
    - receiver: pages-cluster-b
      matchers: ['notify="page"', 'cluster="cluster-b"']
    - receiver: pages
      matchers: ['notify="page"']
    - receiver: tickets
      matchers: ['notify="ticket"']

receivers:
  - name: nobody
  - name: watchdog
    webhook_configs:
      - url: http://127.0.0.1:9199/watchdog # the watchdog's URL; use a service outside of your network
        send_resolved: false
  - name: pages
    pagerduty_configs:
      - &page
        routing_key_file: /etc/alertmanager/pagerduty.key
        send_resolved: true
        # The first alert that fires names the incident, and the worst gives its severity.
        description: >-
          {{ $first := index (or .Alerts.Firing .Alerts) 0 }}{{ $first.Labels.alertname }}
          {{- with .CommonLabels.cluster }} in {{ . }}{{ end }}: {{ $first.Annotations.summary }}
          {{- if gt (len .Alerts.Firing) 1 }} ({{ len .Alerts.Firing }} alerts){{ end }}
        severity: >-
          {{ $worst := "warning" }}
          {{- range .Alerts }}{{ if eq .Labels.severity "sev2" }}{{ $worst = "error" }}{{ end }}{{ end }}
          {{- range .Alerts }}{{ if eq .Labels.severity "sev1" }}{{ $worst = "critical" }}{{ end }}{{ end }}
          {{- $worst }}
        class: '{{ (index (or .Alerts.Firing .Alerts) 0).Labels.alertname }}'
        component: '{{ .CommonLabels.component }}'
        group: '{{ .CommonLabels.cluster }}'
        client: Belfry
        client_url: &dashboard '{{ (index (or .Alerts.Firing .Alerts) 0).Annotations.dashboard_url }}'
        links:
          - href: '{{ (index (or .Alerts.Firing .Alerts) 0).Annotations.runbook_url }}'
            text: Runbook
          - href: *dashboard
            text: Dashboard
        details:
          severity: '{{ .CommonLabels.severity }}'
          installation: '{{ .CommonLabels.installation }}'
          alerts: '{{ range .Alerts.Firing }}{{ .Labels.alertname }} {{ end }}'
          # From 0.30 on, Alertmanager reads each value as YAML, in which a colon begins a mapping.
          firing: '{{ range .Alerts.Firing }}{{ reReplaceAll ": " " - " .Annotations.summary }}; {{ end }}'
  - name: pages-cluster-b
    pagerduty_configs:
      - <<: *page
        routing_key_file: /etc/alertmanager/pagerduty-cluster-b.key
  - name: tickets
    pagerduty_configs:
      - <<: *page
        severity: warning

# Page once for each cause.
inhibit_rules:
  # Without Kafka, all other alerts follow from it.
  - source_matchers: ['alertname=~"CutOffFromKafka|UnderMinIsr|OfflinePartitions|NoActiveController|EmbeddedBrokerBroken"']
    target_matchers: ['component=~"scheduler|worker|members|jobs"']
    equal: [installation]
  - source_matchers: ['alertname=~"CutOffFromKafka|UnderMinIsr|OfflinePartitions|NoActiveController|EmbeddedBrokerBroken"']
    target_matchers: ['alertname=~"BrokerDown|ZooKeeperDown|UnderReplicated|KafkaConnectionsFail|KafkaRequestsSlow|CommitsSlow|HistoryBehind"']
    equal: [installation]
  - source_matchers: ['alertname="NoScheduler"']
    target_matchers: ['alertname=~"ShardsWithoutOwner|DueTimesKeepMissing|OldestRunWaits|RunsLateFast|RunsLateSlow|MemberDown|ClusterWithoutWorkers|HeartbeatLost"']
    equal: [installation]
  # Without a worker, a cluster has no free slot and its runs are late.
  - source_matchers: ['alertname="ClusterWithoutWorkers"']
    target_matchers: ['alertname=~"NoFreeSlot|OldestRunWaits|RunsLateFast|RunsLateSlow|MemberDown|RunsLost|HeartbeatLost"']
    equal: [installation, cluster]
  - source_matchers: ['alertname=~"NoFreeSlot|WorkerHoldsRuns"']
    target_matchers: ['alertname=~"OldestRunWaits|RunsLateFast|RunsLateSlow|WorkerOverloaded|HeartbeatLost"']
    equal: [installation, cluster]
  - source_matchers: ['alertname="OldestRunWaits"']
    target_matchers: ['alertname=~"RunsLateFast|RunsLateSlow"']
    equal: [installation, cluster]
  - source_matchers: ['alertname="DiskFull"']
    target_matchers: ['alertname="DiskFilling"']
    equal: [installation, instance]
  - source_matchers: ['alertname="BrokerDown"']
    target_matchers: ['alertname=~"UnderReplicated|KafkaConnectionsFail"']
    equal: [installation]
