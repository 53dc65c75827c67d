# Alerts about hosts, from the metrics of node_exporter.
groups:
  - name: hosts
    interval: 5s
    rules:
      - alert: DiskFull
        expr: 'min by (instance, mountpoint) (node_filesystem_avail_bytes{fstype!~"tmpfs|overlay|squashfs"} / node_filesystem_size_bytes) < 0.05'
        for: 1m
        labels:
          severity: sev2
          notify: page
          component: hosts
        annotations:
          summary: '{{ $labels.mountpoint }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} left'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/DiskFull.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 2m
          caused_by: 'a disk filled'
      - alert: DiskFilling
        expr: 'min by (instance, mountpoint) (node_filesystem_avail_bytes{fstype!~"tmpfs|overlay|squashfs"} / node_filesystem_size_bytes) < 0.15'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: '{{ $labels.mountpoint }} of {{ $labels.instance }} has {{ $value | humanizePercentage }} left'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/DiskFilling.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 10m
          caused_by: 'a disk filled'
      - alert: HostClockFree
        expr: min by (instance) (node_timex_sync_status) == 0
        for: 10m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: 'the clock of {{ $labels.instance }} is not synchronized'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/HostClockFree.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 12m
          caused_by: 'chrony stopped'
      - alert: HostMemoryLow
        expr: min by (instance) (node_memory_MemAvailable_bytes / node_memory_MemTotal_bytes) < 0.05
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: '{{ $labels.instance }} has {{ $value | humanizePercentage }} of its memory left'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/HostMemoryLow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 10m
          caused_by: 'a program that takes memory'
      - alert: PacketsLost
        expr: 'sum by (instance) (rate(node_netstat_Tcp_RetransSegs[5m])) / sum by (instance) (rate(node_netstat_Tcp_OutSegs[5m])) > 0.03'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: hosts
        annotations:
          summary: '{{ $labels.instance }} is losing packets: it retransmits {{ $value | humanizePercentage }} of its TCP segments'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/PacketsLost.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-hosts{{ end }}'
          detect_within: 10m
          caused_by: 'packet loss by tc netem'
