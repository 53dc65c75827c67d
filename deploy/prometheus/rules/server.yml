# Alerts about servers, and about the heartbeat jobs in examples/heartbeat.yaml.
groups:
  - name: server
    interval: 5s
    rules:
      # The job belfry-jobs also scrapes heartbeats, but only once a minute: after the
      # end of a server its sample is the only one, and too old.
      - alert: HeartbeatLost
        expr: 'min by (name, cluster) (time() - (belfry_job_last_success_timestamp_seconds{job="belfry-heartbeat",name=~"heartbeat-.*"} > 0)) > 45 and on (name) max by (name) (belfry_job_paused) == 0'
        for: 0s
        labels:
          severity: sev1
          notify: page
          component: scheduler
        annotations:
          summary: 'jobs of {{ $labels.cluster }} may not be running: the job that monitors the cluster last succeeded {{ $value | humanizeDuration }} ago. Run belfry doctor'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/HeartbeatLost.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'a heartbeat whose command fails'
      - alert: HistoryBehind
        expr: 'max by (instance) (belfry_history_behind_seconds) > 30 or max by (instance) (belfry_history_stuck) == 1'
        for: 2m
        labels:
          severity: sev3
          notify: ticket
          component: server
        annotations:
          summary: 'the pages and the API of {{ $labels.instance }} show stale data. Check that it can reach Kafka'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/HistoryBehind.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 3m
          caused_by: 'the disk of a server filled'
      - alert: NoticesGivenUp
        expr: 'sum by (target) (increase(belfry_notices_given_up_total[15m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: server
        annotations:
          summary: 'about {{ $value | humanize }} notifications could not be delivered to {{ $labels.target }}. Run belfry notices list'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NoticesGivenUp.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'a target that answers 400'
      - alert: JobsBlocked
        expr: 'max(belfry_jobs_blocked) > 0'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: server
        annotations:
          summary: '{{ $value | humanize }} jobs have runs that are blocked or were skipped because of a dependency. Run belfry status'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/JobsBlocked.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 7m
          caused_by: 'a failed run that another job needs'
      - alert: HostsDown
        expr: 'max(belfry_hosts_down) > 0'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: server
        annotations:
          summary: '{{ $value | humanize }} hosts are down, so jobs that run on every host are not running there. Run belfry status'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/HostsDown.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 7m
          caused_by: 'a stopped worker that a job with each expects'
      - alert: LockWaitLong
        expr: 'max by (lock) (belfry_lock_wait_seconds) > 3600'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: server
        annotations:
          summary: 'a run has waited for the lock {{ $labels.lock }} for more than an hour. Run belfry status to see what holds it'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/LockWaitLong.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 7m
          caused_by: 'a command that hangs while it holds a lock'
