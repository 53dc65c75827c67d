# Each alert of rules/server.yml fires within its detect_within, does not fire before
# nor without the fault, nor for want of series, nor at a cold start. All is well for
# some minutes, then the fault begins.
rule_files: [../rules/server.yml]
evaluation_interval: 5s
tests:
  - name: nothing fires without series
    interval: 5s
    input_series: []
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing"})'
        eval_time: 5m
        exp_samples: []
  - name: HeartbeatLost fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_job_last_success_timestamp_seconds{job="belfry-heartbeat",name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '1+5x35 176+0x13'}
      - {series: 'belfry_job_paused{name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '0+0x48'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HeartbeatLost",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="HeartbeatLost",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: HeartbeatLost while the only server restarts
    interval: 5s
    input_series:
      - {series: 'belfry_job_last_success_timestamp_seconds{job="belfry-heartbeat",name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '1+5x35 stale'}
      - {series: 'belfry_job_last_success_timestamp_seconds{job="belfry-jobs",name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '115x40'}
      - {series: 'belfry_job_paused{name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '0+0x40'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HeartbeatLost",alertstate="firing"}[1h]))'
        eval_time: 200s
        exp_samples: []
  - name: HeartbeatLost at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_job_last_success_timestamp_seconds{job="belfry-heartbeat",name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '_x4 0+0x12 85+5x22'}
      - {series: 'belfry_job_paused{name="heartbeat-cluster-a",cluster="cluster-a",instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HeartbeatLost",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: HistoryBehind fires within 3m
    interval: 5s
    input_series:
      - {series: 'belfry_history_behind_seconds{instance="server-1"}', values: '0+0x35 35+5x37'}
      - {series: 'belfry_history_stuck{instance="server-1"}', values: '0+0x73'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HistoryBehind",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="HistoryBehind",alertstate="firing"})'
        eval_time: 360s
        exp_samples: [{labels: '{}', value: 1}]
  - name: HistoryBehind at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_history_behind_seconds{instance="server-1"}', values: '_x4 90+0x6 0+0x28'}
      - {series: 'belfry_history_stuck{instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HistoryBehind",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: NoticesGivenUp fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_notices_given_up_total{target="ops",instance="server-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoticesGivenUp",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="NoticesGivenUp",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: NoticesGivenUp at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_notices_given_up_total{target="ops",instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoticesGivenUp",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: JobsBlocked fires within 7m
    interval: 5s
    input_series:
      - {series: 'belfry_jobs_blocked{instance="server-1"}', values: '0+0x35 1+0x85'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobsBlocked",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="JobsBlocked",alertstate="firing"})'
        eval_time: 600s
        exp_samples: [{labels: '{}', value: 1}]
  - name: JobsBlocked at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_jobs_blocked{instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JobsBlocked",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: HostsDown fires within 7m
    interval: 5s
    input_series:
      - {series: 'belfry_hosts_down{instance="server-1"}', values: '0+0x35 1+0x85'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HostsDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="HostsDown",alertstate="firing"})'
        eval_time: 600s
        exp_samples: [{labels: '{}', value: 1}]
  - name: HostsDown at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_hosts_down{instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="HostsDown",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: LockWaitLong fires within 7m
    interval: 5s
    input_series:
      - {series: 'belfry_lock_wait_seconds{lock="mysql",instance="server-1"}', values: '0+0x35 3700+0x85'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="LockWaitLong",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="LockWaitLong",alertstate="firing"})'
        eval_time: 600s
        exp_samples: [{labels: '{}', value: 1}]
  - name: LockWaitLong at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_lock_wait_seconds{lock="mysql",instance="server-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="LockWaitLong",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
