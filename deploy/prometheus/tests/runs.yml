# Each alert of rules/runs.yml fires within its detect_within, does not fire before
# nor without the fault, nor for want of series, nor at a cold start. All is well for
# some minutes, then the fault begins.
rule_files: [../rules/runs.yml]
evaluation_interval: 5s
tests:
  - name: nothing fires without series
    interval: 5s
    input_series: []
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
  - name: NoFreeSlot fires within 1m30s
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_slots_free{cluster="cluster-a",instance="s-1"}', values: '3+0x35 0+0x19'}
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '2+0x35 2+0x19'}
      - {series: 'belfry_scheduler_overdue_runs{cluster="cluster-a",instance="s-1"}', values: '0+0x35 7+0x19'}
      - {series: 'belfry_scheduler_busiest_job_slots{cluster="cluster-a",name="backup",instance="s-1"}', values: '_x36 1+0x19'}
      - {series: 'belfry_scheduler_busiest_job_slots{cluster="cluster-a",name="greedy",instance="s-2"}', values: '_x36 15+0x19'}
      - {series: 'belfry_scheduler_busiest_job_slots{cluster="cluster-b",name="other",instance="s-2"}', values: '_x36 99+0x19'}
    alert_rule_test:
      - alertname: NoFreeSlot
        eval_time: 270s
        exp_alerts:
          - exp_labels: {cluster: cluster-a, severity: sev2, notify: page, component: worker}
            exp_annotations:
              summary: all slots of cluster-a are taken and runs wait; greedy takes 15 of them
              runbook_url: https://github.com/belfry-cron/belfry/blob/main/docs/runbooks/NoFreeSlot.md
              dashboard_url: ''
              detect_within: 1m30s
              caused_by: commands that do not end fill all slots
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoFreeSlot",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="NoFreeSlot",alertstate="firing"})'
        eval_time: 270s
        exp_samples: [{labels: '{}', value: 1}]
  - name: NoFreeSlot at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_slots_free{cluster="cluster-a",instance="s-1"}', values: '_x4 3+0x35'}
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '_x4 2+0x35'}
      - {series: 'belfry_scheduler_overdue_runs{cluster="cluster-a",instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoFreeSlot",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: OldestRunWaits fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_overdue_seconds{cluster="cluster-a",instance="s-1"}', values: '0.2+0x35 40+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="OldestRunWaits",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="OldestRunWaits",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: OldestRunWaits at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_overdue_seconds{cluster="cluster-a",instance="s-1"}', values: '_x4 0.2+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="OldestRunWaits",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RunsLateFast fires within 2m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_lateness_seconds_bucket{le="1.0",cluster="cluster-a",instance="w-1"}', values: '0+5x779 3896+1x25'}
      - {series: 'belfry_worker_lateness_seconds_count{cluster="cluster-a",instance="w-1"}', values: '0+5x779 3900+5x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateFast",alertstate="firing"}[1h]))'
        eval_time: 3895s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsLateFast",alertstate="firing"})'
        eval_time: 4020s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsLateFast at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_lateness_seconds_bucket{le="1.0",cluster="cluster-a",instance="w-1"}', values: '_x4 0+0x4 0+5x354'}
      - {series: 'belfry_worker_lateness_seconds_count{cluster="cluster-a",instance="w-1"}', values: '_x4 0+5x359'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateFast",alertstate="firing"}[1h]))'
        eval_time: 1800s
        exp_samples: []
  - name: RunsLateSlow fires within 15m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_lateness_seconds_bucket{le="1.0",cluster="cluster-a",instance="w-1"}', values: '0+5x779 3899+4.8x181'}
      - {series: 'belfry_worker_lateness_seconds_count{cluster="cluster-a",instance="w-1"}', values: '0+5x779 3900+5x181'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateSlow",alertstate="firing"}[1h]))'
        eval_time: 3895s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsLateSlow",alertstate="firing"})'
        eval_time: 4800s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsLateSlow after a fault that RunsLateFast has paged for
    interval: 5s
    input_series:
      - {series: 'belfry_worker_lateness_seconds_bucket{le="1.0",cluster="cluster-a",instance="w-1"}', values: '0+5x779 3900+0x18 3905+5x220'}
      - {series: 'belfry_worker_lateness_seconds_count{cluster="cluster-a",instance="w-1"}', values: '0+5x779 3900+5x239'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateFast",alertstate="firing"}[1h]))'
        eval_time: 5000s
        exp_samples: [{labels: '{}', value: 1}]
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateSlow",alertstate="firing"}[1h]))'
        eval_time: 5000s
        exp_samples: []
  - name: RunsLateSlow at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_lateness_seconds_bucket{le="1.0",cluster="cluster-a",instance="w-1"}', values: '_x4 0+0x4 0+5x354'}
      - {series: 'belfry_worker_lateness_seconds_count{cluster="cluster-a",instance="w-1"}', values: '_x4 0+5x359'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLateSlow",alertstate="firing"}[1h]))'
        eval_time: 1800s
        exp_samples: []
  - name: DueTimesMissed fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_skipped_total{reason="missed",instance="s-1"}', values: '0+0x35 1+1x13'}
      - {series: 'belfry_scheduler_skipped_total{reason="paused",instance="s-1"}', values: '0+1x35 36+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DueTimesMissed",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="DueTimesMissed",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: DueTimesMissed at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_skipped_total{reason="missed",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_scheduler_skipped_total{reason="paused",instance="s-1"}', values: '_x4 0+1x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DueTimesMissed",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: DueTimesKeepMissing fires within 3m30s
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_skipped_total{reason="missed",instance="s-1"}', values: '0+0x35 1+1x43'}
      - {series: 'belfry_scheduler_skipped_total{reason="paused",instance="s-1"}', values: '0+1x35 36+1x43'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DueTimesKeepMissing",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="DueTimesKeepMissing",alertstate="firing"})'
        eval_time: 390s
        exp_samples: [{labels: '{}', value: 1}]
  - name: DueTimesKeepMissing at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_skipped_total{reason="missed",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_scheduler_skipped_total{reason="paused",instance="s-1"}', values: '_x4 0+1x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DueTimesKeepMissing",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RunsMayBeDoubled fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_late_starts{instance="s-1"}', values: '0+0x35 1+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsMayBeDoubled",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsMayBeDoubled",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsMayBeDoubled after runs that were not started
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_late_starts{instance="s-1"}', values: '0+0x35 2 0+0x34'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsMayBeDoubled",alertstate="firing"}[1h]))'
        eval_time: 300s
        exp_samples: []
  - name: RunsMayBeDoubled after a scheduler died before a run was given back
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_late_starts{instance="s-1"}', values: '0+0x35 2 stale'}
      - {series: 'belfry_scheduler_late_reports_total{report="starting",instance="s-1"}', values: '0+0x35 2 stale'}
      - {series: 'belfry_scheduler_late_starts{instance="s-2"}', values: '0+0x70'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsMayBeDoubled",alertstate="firing"}[1h]))'
        eval_time: 300s
        exp_samples: []
  - name: RunsMayBeDoubled at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_late_starts{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsMayBeDoubled",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RunsLost fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_lost_total{instance="s-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLost",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsLost",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsLost at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_lost_total{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsLost",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: DeadLettersGrow fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_dead_letters_total{instance="s-1"}', values: '0+0x35 1+1x13'}
      - {series: 'belfry_worker_dead_letters_total{instance="w-1"}', values: '0+0x35 0+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DeadLettersGrow",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="DeadLettersGrow",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: DeadLettersGrow at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_dead_letters_total{instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_worker_dead_letters_total{instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="DeadLettersGrow",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RunsRefused fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_drops_total{cluster="cluster-a",reason="refused",instance="w-1"}', values: '0+0x35 1+1x13'}
      - {series: 'belfry_worker_drops_total{cluster="cluster-a",reason="edited",instance="w-1"}', values: '0+1x48'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsRefused",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsRefused",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsRefused at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_drops_total{cluster="cluster-a",reason="refused",instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsRefused",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RetryStorm fires within 10m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_retries_total{instance="s-1"}', values: '0+0x35 20+20x121'}
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="succeeded",instance="s-1"}', values: '0+5x35 180+5x121'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RetryStorm",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RetryStorm",alertstate="firing"})'
        eval_time: 780s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RetryStorm at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_retries_total{instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="succeeded",instance="s-1"}', values: '_x4 0+5x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RetryStorm",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: RunsFail fires within 15m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="succeeded",instance="s-1"}', values: '0+5x35 176+1x181'}
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="failed",instance="s-1"}', values: '0+0x35 4+4x181'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsFail",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="RunsFail",alertstate="firing"})'
        eval_time: 1080s
        exp_samples: [{labels: '{}', value: 1}]
  - name: RunsFail at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="succeeded",instance="s-1"}', values: '_x4 0+5x35'}
      - {series: 'belfry_scheduler_ended_total{cluster="cluster-a",state="failed",instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="RunsFail",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: LongRunningCommand fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_longest_run_seconds{cluster="cluster-a",instance="w-1"}', values: '60+0x35 30000+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="LongRunningCommand",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="LongRunningCommand",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: LongRunningCommand at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_longest_run_seconds{cluster="cluster-a",instance="w-1"}', values: '_x4 60+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="LongRunningCommand",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: JobFilesInvalid fires within 2m
    interval: 5s
    input_series:
      - {series: 'belfry_jobs_file_valid{instance="s-1"}', values: '1+0x35 0+0x25'}
      - {series: 'belfry_jobs_file_errors_total{instance="s-1"}', values: '0+0x35 1+1x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobFilesInvalid",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="JobFilesInvalid",alertstate="firing"})'
        eval_time: 300s
        exp_samples: [{labels: '{}', value: 1}]
  - name: JobFilesInvalid at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_jobs_file_valid{instance="s-1"}', values: '_x4 1+0x35'}
      - {series: 'belfry_jobs_file_errors_total{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobFilesInvalid",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: JobsSetAside fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_set_aside_total{reason="not_authorized",instance="s-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobsSetAside",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="JobsSetAside",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: JobsSetAside at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_set_aside_total{reason="not_authorized",instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobsSetAside",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: TimersOverdue fires within 4m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_timer_overdue_seconds{instance="s-1"}', values: '0+0x35 0+5x60'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="TimersOverdue",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="TimersOverdue",alertstate="firing"})'
        eval_time: 420s
        exp_samples: [{labels: '{}', value: 1}]
  - name: TimersOverdue at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_timer_overdue_seconds{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="TimersOverdue",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
