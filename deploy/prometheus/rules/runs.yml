# Alerts about late, missed, doubled and failing runs. docs/reference/alerts.md lists all alerts,
# and docs/guide/on-call.md explains which problems have none.
groups:
  # The share of runs that started more than a second late. Depending on the format of
  # the scrape, Prometheus 2 stores le="1" or le="1.0".
  - name: late-starts
    interval: 5s
    rules:
      - record: belfry:late_starts:ratio5m
        expr: |-
          1 - sum by (cluster) (rate(belfry_worker_lateness_seconds_bucket{le=~"1|1[.]0"}[5m]))
            / sum by (cluster) (rate(belfry_worker_lateness_seconds_count[5m]))
      - record: belfry:late_starts:ratio30m
        expr: |-
          1 - sum by (cluster) (rate(belfry_worker_lateness_seconds_bucket{le=~"1|1[.]0"}[30m]))
            / sum by (cluster) (rate(belfry_worker_lateness_seconds_count[30m]))
      - record: belfry:late_starts:ratio1h
        expr: |-
          1 - sum by (cluster) (rate(belfry_worker_lateness_seconds_bucket{le=~"1|1[.]0"}[1h]))
            / sum by (cluster) (rate(belfry_worker_lateness_seconds_count[1h]))
      - record: belfry:late_starts:ratio6h
        expr: |-
          1 - sum by (cluster) (rate(belfry_worker_lateness_seconds_bucket{le=~"1|1[.]0"}[6h]))
            / sum by (cluster) (rate(belfry_worker_lateness_seconds_count[6h]))
  - name: runs
    interval: 5s
    rules:
      - alert: NoFreeSlot
        expr: 'max by (cluster) (belfry_scheduler_slots_free) == 0 and on (cluster) max by (cluster) (belfry_scheduler_workers) > 0 and on (cluster) sum by (cluster) (belfry_scheduler_overdue_runs) > 0'
        for: 1m
        labels:
          severity: sev2
          notify: page
          component: worker
        annotations:
          summary: 'all slots of {{ $labels.cluster }} are taken and runs wait{{ range printf "topk(1, belfry_scheduler_busiest_job_slots{cluster=%q} > 0)" $labels.cluster | query }}; {{ .Labels.name }} takes {{ .Value }} of them{{ end }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NoFreeSlot.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m30s
          caused_by: 'commands that do not end fill all slots'
      - alert: OldestRunWaits
        expr: 'max by (cluster) (belfry_scheduler_overdue_seconds) > 30'
        for: 15s
        labels:
          severity: sev2
          notify: page
          component: worker
        annotations:
          summary: 'a run of {{ $labels.cluster }} should have started {{ $value | humanizeDuration }} ago'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/OldestRunWaits.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'a worker that claims and is frozen'
      # These two alerts ignore the first hour of a cluster, because its first runs wait
      # for a worker. OldestRunWaits does not.
      - alert: RunsLateFast
        expr: 'belfry:late_starts:ratio5m > 14.4 * 0.001 and belfry:late_starts:ratio1h > 14.4 * 0.001 and on (cluster) sum by (cluster) (belfry_worker_lateness_seconds_count offset 1h)'
        for: 30s
        labels:
          severity: sev1
          notify: page
          component: worker
        annotations:
          summary: '{{ $value | humanizePercentage }} of the runs of {{ $labels.cluster }} started more than a second late in the last 5 minutes'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsLateFast.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 2m
          caused_by: 'a worker slowed to a tenth'
      - alert: RunsLateSlow
        # The half hour still looks bad when the fault that RunsLateFast paged for is mended.
        expr: |-
          belfry:late_starts:ratio30m > 6 * 0.001 and belfry:late_starts:ratio6h > 6 * 0.001
            and on (cluster) sum by (cluster) (belfry_worker_lateness_seconds_count offset 1h)
            unless on (cluster) count_over_time(ALERTS{alertname="RunsLateFast",alertstate="firing"}[30m])
        for: 2m
        labels:
          severity: sev2
          notify: page
          component: worker
        annotations:
          summary: '{{ $value | humanizePercentage }} of the runs of {{ $labels.cluster }} started more than a second late in the last 30 minutes'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsLateSlow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 15m
          caused_by: 'the same, weaker'
      - alert: DueTimesMissed
        expr: 'sum(increase(belfry_scheduler_skipped_total{reason="missed"}[10m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: scheduler
        annotations:
          summary: 'about {{ $value | humanize }} scheduled runs were missed in the last 10 minutes. Run belfry status to see why'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/DueTimesMissed.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'schedulers stopped for longer than catch_up covers'
      - alert: DueTimesKeepMissing
        expr: 'sum(increase(belfry_scheduler_skipped_total{reason="missed"}[1m])) > 0'
        for: 2m
        labels:
          severity: sev2
          notify: page
          component: scheduler
        annotations:
          summary: 'scheduled runs have been missed for several minutes, {{ $value | humanize }} of them in the last minute. Run belfry status to see why'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/DueTimesKeepMissing.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 3m30s
          caused_by: 'schedulers that do not keep up'
      - alert: RunsMayBeDoubled
        expr: 'sum(belfry_scheduler_late_starts) > 0'
        for: 15s
        labels:
          severity: sev2
          notify: page
          component: scheduler
        annotations:
          summary: 'a run may have run twice, because one worker started it after another had received it. Check the logs of the workers'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsMayBeDoubled.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'a forged start in `events`'
      - alert: RunsLost
        expr: 'sum(increase(belfry_scheduler_lost_total[5m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: worker
        annotations:
          summary: 'about {{ $value | humanize }} runs were lost or reassigned because their workers died. Run belfry runs --state lost'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsLost.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: 'kill -9 of a worker with runs'
      - alert: DeadLettersGrow
        expr: 'sum(increase(belfry_scheduler_dead_letters_total[10m])) + sum(increase(belfry_worker_dead_letters_total[10m])) > 0'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: scheduler
        annotations:
          summary: 'about {{ $value | humanize }} runs failed with no retries left, or records could not be read, in the last 10 minutes. Run belfry dead list'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/DeadLettersGrow.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'unreadable records in `commands`'
      - alert: RunsRefused
        expr: 'sum by (cluster) (increase(belfry_worker_drops_total{reason="refused"}[10m])) > 0'
        for: 0s
        labels:
          severity: sev2
          notify: ticket
          component: worker
        annotations:
          summary: 'workers of {{ $labels.cluster }} refused about {{ $value | humanize }} runs: their signatures are not valid, or the worker policy forbids them'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsRefused.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-overview{{ end }}'
          detect_within: 1m
          caused_by: 'a run without a signature'
      - alert: RetryStorm
        expr: 'sum(rate(belfry_scheduler_retries_total[5m])) > 1 and sum(rate(belfry_scheduler_retries_total[5m])) > sum(rate(belfry_scheduler_ended_total[5m]))'
        for: 5m
        labels:
          severity: sev3
          notify: ticket
          component: jobs
        annotations:
          summary: 'many runs are failing: retries ({{ $value | humanize }} a second) outnumber finished runs. Run belfry status'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RetryStorm.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 10m
          caused_by: 'a job whose command fails at once, with many retries'
      - alert: RunsFail
        expr: 'sum by (cluster) (rate(belfry_scheduler_ended_total{state=~"failed|timed_out|lost|dead"}[10m])) / sum by (cluster) (rate(belfry_scheduler_ended_total[10m])) > 0.5'
        for: 10m
        labels:
          severity: sev3
          notify: ticket
          component: jobs
        annotations:
          summary: '{{ $value | humanizePercentage }} of the runs of {{ $labels.cluster }} fail'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RunsFail.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 15m
          caused_by: 'jobs whose command fails'
      - alert: LongRunningCommand
        expr: 'max by (cluster, instance) (belfry_worker_longest_run_seconds) > 6 * 3600'
        for: 0s
        labels:
          severity: sev3
          notify: ticket
          component: jobs
        annotations:
          summary: 'a command on {{ $labels.instance }} has run for {{ $value | humanizeDuration }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/LongRunningCommand.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 1m
          caused_by: 'a command that sleeps'
      - alert: JobFilesInvalid
        expr: 'max by (instance) (belfry_jobs_file_valid) == 0 and on (instance) max by (instance) (belfry_jobs_file_errors_total) > 0'
        for: 1m
        labels:
          severity: sev3
          notify: ticket
          component: jobs
        annotations:
          summary: '{{ $labels.instance }} found errors in its job files, and keeps the previous definitions'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/JobFilesInvalid.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-job{{ end }}'
          detect_within: 2m
          caused_by: 'a broken job file'
      - alert: JobsSetAside
        expr: 'sum by (reason) (increase(belfry_scheduler_set_aside_total[10m])) > 0'
        for: 0s
        labels:
          severity: sev2
          notify: page
          component: scheduler
        annotations:
          summary: 'an error has stopped a job, or all jobs of a cluster ({{ $labels.reason }}). Run belfry status to see which'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/JobsSetAside.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 1m
          caused_by: 'the right to write a queue taken away'
      - alert: TimersOverdue
        expr: 'max(belfry_scheduler_timer_overdue_seconds) > 120'
        for: 1m
        labels:
          severity: sev2
          notify: page
          component: scheduler
        annotations:
          summary: 'a run that was requested for a set time (a timer) is more than two minutes late. Run belfry status'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/TimersOverdue.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-schedulers{{ end }}'
          detect_within: 4m
          caused_by: 'more timers than the workers of their job can take'
