# Each alert of rules/members.yml fires within its detect_within, does not fire before
# nor without the fault, nor for want of series, nor at a cold start. All is well for
# some minutes, then the fault begins.
rule_files: [../rules/members.yml]
evaluation_interval: 5s
tests:
  - name: nothing fires without series
    interval: 5s
    input_series: []
    promql_expr_test:
      - expr: 'count(ALERTS{alertstate="firing",alertname!="NoScheduler"})'
        eval_time: 5m
        exp_samples: []
  - name: NoScheduler fires within 30s
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-scheduler",instance="s-1"}', values: '1+0x35 0+0x19'}
      - {series: 'up{job="belfry-scheduler",instance="s-2"}', values: '1+0x35 0+0x19'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoScheduler",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="NoScheduler",alertstate="firing"})'
        eval_time: 205s
        exp_samples: [{labels: '{}', value: 1}]
  - name: NoScheduler without series
    interval: 5s
    input_series: []
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="NoScheduler",alertstate="firing"})'
        eval_time: 5m
        exp_samples: [{labels: '{}', value: 1}]
  - name: NoScheduler at a slow first start
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-scheduler",instance="s-1"}', values: '0+0x21 1+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoScheduler",alertstate="firing"}[1h]))'
        eval_time: 240s
        exp_samples: []
  - name: NoScheduler soon after the first start
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-scheduler",instance="s-1"}', values: '1 1 0+0x40'}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="NoScheduler",alertstate="firing"})'
        eval_time: 35s
        exp_samples: [{labels: '{}', value: 1}]
  - name: NoScheduler at a cold start
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-scheduler",instance="s-1"}', values: '_x4 1+0x35'}
      - {series: 'up{job="belfry-scheduler",instance="s-2"}', values: '_x4 1+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NoScheduler",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ShardsWithoutOwner fires within 30s
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '4+0x35 3+0x13'}
      - {series: 'belfry_scheduler_shards{instance="s-2"}', values: '4+0x35 4+0x13'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '8+0x35 8+0x13'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-2"}', values: '8+0x35 8+0x13'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x35 0+0x13'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '1+0x35 1+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"})'
        eval_time: 200s
        exp_samples: [{labels: '{}', value: 1}]
  # The owner dies at 178 s. Evaluation and Alertmanager may add 6 s to this.
  - name: ShardsWithoutOwner 22 s after the death of the owner
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '8+0x35 7+0x14'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '8+0x50'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x50'}
      - {series: 'belfry_unready{code="shard_not_loaded",job="belfry-scheduler",instance="s-1"}', values: '0+0x37 1+0x12'}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"})'
        eval_time: 200s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ShardsWithoutOwner while a take-over waits 16 s for the broker of a lost zone
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '8+0x35 7+0x3 8+0x10'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '8+0x50'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x50'}
      - {series: 'belfry_unready{code="shard_not_loaded",job="belfry-scheduler",instance="s-1"}', values: '0+0x37 1 1 0+0x10'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"}[1h]))'
        eval_time: 250s
        exp_samples: []
  - name: ShardsWithoutOwner while only Prometheus does not reach a scheduler
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '4+0x10 stale'}
      - {series: 'belfry_scheduler_shards{instance="s-2"}', values: '4+0x60'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-2"}', values: '8+0x60'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '0+0x60'}
      - {series: 'belfry_unready{code="shard_not_loaded",job="belfry-scheduler",instance="s-2"}', values: '0+0x60'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"}[1h]))'
        eval_time: 5m
        exp_samples: []
  - name: ShardsWithoutOwner at a slow first start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '4+0x48'}
      - {series: 'belfry_scheduler_shards{instance="s-2"}', values: '0+0x19 4+0x28'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '8+0x48'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x48'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '1+0x19 0+0x28'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"}[1h]))'
        eval_time: 240s
        exp_samples: []
  - name: ShardsWithoutOwner that never had one
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '4+0x48'}
      - {series: 'belfry_scheduler_shards{instance="s-2"}', values: '0+0x48'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '8+0x48'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x48'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '1+0x48'}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"})'
        eval_time: 135s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ShardsWithoutOwner at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_shards{instance="s-1"}', values: '_x4 4+0x35'}
      - {series: 'belfry_scheduler_shards{instance="s-2"}', values: '_x4 4+0x35'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-1"}', values: '_x4 8+0x35'}
      - {series: 'belfry_scheduler_shards_expected{instance="s-2"}', values: '_x4 8+0x35'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '_x4 1+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsWithoutOwner",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: SchedulersDoNotStart fires within 5m30s
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '0+0x35 1+0x67'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '0+0x35 1+0x67'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="SchedulersDoNotStart",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="SchedulersDoNotStart",alertstate="firing"})'
        eval_time: 510s
        exp_samples: [{labels: '{}', value: 1}]
  - name: SchedulersDoNotStart at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_unready{code="starting",job="belfry-scheduler",instance="s-2"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="SchedulersDoNotStart",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: CutOffFromKafka fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="kafka_silent",instance="s-1"}', values: '0+0x35 1+0x13'}
      - {series: 'belfry_unready{code="kafka_silent",instance="w-1"}', values: '0+0x35 1+0x13'}
      - {series: 'belfry_unready{code="kafka_silent",instance="w-2"}', values: '0+0x35 0+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CutOffFromKafka",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="CutOffFromKafka",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: CutOffFromKafka at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="kafka_silent",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_unready{code="kafka_silent",instance="w-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_unready{code="kafka_silent",instance="w-2"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CutOffFromKafka",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ClusterWithoutWorkers fires within 30s
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '1+0x35 0+0x7'}
      - {series: 'belfry_scheduler_workers{cluster="cluster-b",instance="s-1"}', values: '1+0x35 1+0x7'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClusterWithoutWorkers",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ClusterWithoutWorkers",alertstate="firing"})'
        eval_time: 210s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ClusterWithoutWorkers at a slow first start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '0+0x19 1+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClusterWithoutWorkers",alertstate="firing"}[1h]))'
        eval_time: 240s
        exp_samples: []
  - name: ClusterWithoutWorkers that never had one
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '0+0x40'}
    promql_expr_test:
      - expr: 'count(ALERTS{alertname="ClusterWithoutWorkers",alertstate="firing"})'
        eval_time: 130s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ClusterWithoutWorkers at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_workers{cluster="cluster-a",instance="s-1"}', values: '_x4 1+0x35'}
      - {series: 'belfry_scheduler_workers{cluster="cluster-b",instance="s-1"}', values: '_x4 1+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClusterWithoutWorkers",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: WorkerHoldsRuns fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_overdue_runs{cluster="cluster-a",instance="w-1"}', values: '0+0x35 3+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="WorkerHoldsRuns",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="WorkerHoldsRuns",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: WorkerHoldsRuns at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_overdue_runs{cluster="cluster-a",instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="WorkerHoldsRuns",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: WorkerOverloaded fires within 10m
    interval: 5s
    input_series:
      - {series: 'belfry_worker_returns_total{reason="no_slot",cluster="cluster-a",instance="w-1"}', values: '0+0x35 5+5x121'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="WorkerOverloaded",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="WorkerOverloaded",alertstate="firing"})'
        eval_time: 780s
        exp_samples: [{labels: '{}', value: 1}]
  - name: WorkerOverloaded at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_returns_total{reason="no_slot",cluster="cluster-a",instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="WorkerOverloaded",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: MemberDown fires within 2m
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-worker",instance="w-1"}', values: '1+0x35 0+0x25'}
      - {series: 'up{job="belfry-worker",instance="w-2"}', values: '1+0x35 1+0x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="MemberDown",alertstate="firing"})'
        eval_time: 300s
        exp_samples: [{labels: '{}', value: 1}]
  - name: MemberDown at a cold start
    interval: 5s
    input_series:
      - {series: 'up{job="belfry-worker",instance="w-1"}', values: '_x4 1+0x35'}
      - {series: 'up{job="belfry-worker",instance="w-2"}', values: '_x4 1+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberDown",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: MemberUnready fires within 2m
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="claims_failing",job="belfry-worker",instance="w-1"}', values: '0+0x35 1+0x25'}
      - {series: 'belfry_unready{code="starting",job="belfry-worker",instance="w-1"}', values: '1+0x35 1+0x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberUnready",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="MemberUnready",alertstate="firing"})'
        eval_time: 300s
        exp_samples: [{labels: '{}', value: 1}]
  - name: MemberUnready at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="claims_failing",job="belfry-worker",instance="w-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_unready{code="starting",job="belfry-worker",instance="w-1"}', values: '_x4 1+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberUnready",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: EmbeddedBrokerBroken fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="disk_full",instance="up-1"}', values: '0+0x35 1+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="EmbeddedBrokerBroken",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="EmbeddedBrokerBroken",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: EmbeddedBrokerBroken at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_unready{code="disk_full",instance="up-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="EmbeddedBrokerBroken",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: CommitsStuck fires within 45s
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_open_transaction_seconds{instance="s-1"}', values: '0.02+0x35 11+0x10'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CommitsStuck",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="CommitsStuck",alertstate="firing"})'
        eval_time: 225s
        exp_samples: [{labels: '{}', value: 1}]
  - name: CommitsStuck at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_open_transaction_seconds{instance="s-1"}', values: '_x4 0.02+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CommitsStuck",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: CommitsSlow fires within 15m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="0.64",instance="s-1"}', values: '0+5x35 176+1x181'}
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="2.56",instance="s-1"}', values: '0+5x35 180+5x181'}
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="+Inf",instance="s-1"}', values: '0+5x35 180+5x181'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CommitsSlow",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="CommitsSlow",alertstate="firing"})'
        eval_time: 1080s
        exp_samples: [{labels: '{}', value: 1}]
  - name: CommitsSlow at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="0.64",instance="s-1"}', values: '_x4 0+5x35'}
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="2.56",instance="s-1"}', values: '_x4 0+5x35'}
      - {series: 'belfry_scheduler_transaction_seconds_bucket{le="+Inf",instance="s-1"}', values: '_x4 0+5x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CommitsSlow",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ShardsGivenUp fires within 2m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_given_up_total{class="timeout",instance="s-1"}', values: '0+0x35 2+2x25'}
      - {series: 'belfry_scheduler_given_up_total{class="closed",instance="s-1"}', values: '0+2x35 72+2x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsGivenUp",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ShardsGivenUp",alertstate="firing"})'
        eval_time: 300s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ShardsGivenUp at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_given_up_total{class="timeout",instance="s-1"}', values: '_x4 0+0x35'}
      - {series: 'belfry_scheduler_given_up_total{class="closed",instance="s-1"}', values: '_x4 0+2x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ShardsGivenUp",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ClocksDiffer fires within 2m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_clock_offset_seconds{instance="s-1"}', values: '0.004+0x35 -2+0x25'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClocksDiffer",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ClocksDiffer",alertstate="firing"})'
        eval_time: 300s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ClocksDiffer at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_clock_offset_seconds{instance="s-1"}', values: '_x4 0.004+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClocksDiffer",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ClockJumped fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_clock_jumps_total{instance="s-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClockJumped",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ClockJumped",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ClockJumped at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_clock_jumps_total{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ClockJumped",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: EventsUnread fires within 3m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_events_lag_records{shard="3",instance="s-1"}', values: '10+0x35 20000+0x37'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="EventsUnread",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="EventsUnread",alertstate="firing"})'
        eval_time: 360s
        exp_samples: [{labels: '{}', value: 1}]
  - name: EventsUnread at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_events_lag_records{shard="3",instance="s-1"}', values: '_x4 10+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="EventsUnread",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: NameTakenTwice fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_replaced_total{instance="s-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NameTakenTwice",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="NameTakenTwice",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: NameTakenTwice at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_scheduler_replaced_total{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="NameTakenTwice",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: KeeperDied fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_keeper_deaths_total{instance="w-1"}', values: '0+0x35 1+1x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="KeeperDied",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="KeeperDied",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: KeeperDied at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_keeper_deaths_total{instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="KeeperDied",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: MemoryNearLimit fires within 10m
    interval: 5s
    input_series:
      - {series: 'belfry_cgroup_memory_used_bytes{instance="w-1"}', values: '100000000+0x35 990000000+0x121'}
      - {series: 'belfry_cgroup_memory_limit_bytes{instance="w-1"}', values: '1000000000+0x35 1000000000+0x121'}
      - {series: 'belfry_cgroup_memory_used_bytes{instance="w-2"}', values: '9000000000+0x35 9000000000+0x121'}
      - {series: 'belfry_cgroup_memory_limit_bytes{instance="w-2"}', values: '0+0x35 0+0x121'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemoryNearLimit",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="MemoryNearLimit",alertstate="firing"})'
        eval_time: 780s
        exp_samples: [{labels: '{}', value: 1}]
  - name: MemoryNearLimit at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_cgroup_memory_used_bytes{instance="w-1"}', values: '_x4 100000000+0x35'}
      - {series: 'belfry_cgroup_memory_limit_bytes{instance="w-1"}', values: '_x4 1000000000+0x35'}
      - {series: 'belfry_cgroup_memory_used_bytes{instance="w-2"}', values: '_x4 9000000000+0x35'}
      - {series: 'belfry_cgroup_memory_limit_bytes{instance="w-2"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemoryNearLimit",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: KafkaConnectionsFail fires within 10m
    interval: 5s
    input_series:
      - {series: 'belfry_kafka_connect_errors_total{client="plain",instance="w-1"}', values: '0+0x35 5+5x121'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="KafkaConnectionsFail",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="KafkaConnectionsFail",alertstate="firing"})'
        eval_time: 780s
        exp_samples: [{labels: '{}', value: 1}]
  - name: KafkaConnectionsFail at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_kafka_connect_errors_total{client="plain",instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="KafkaConnectionsFail",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: CertificateEnds fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_certificate_end_timestamp_seconds{instance="s-1"}', values: '3000000+0x35 900000+0x13'}
      - {series: 'belfry_certificate_end_timestamp_seconds{instance="s-2"}', values: '0+0x35 0+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CertificateEnds",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="CertificateEnds",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: CertificateEnds at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_certificate_end_timestamp_seconds{instance="s-1"}', values: '_x4 3000000+0x35'}
      - {series: 'belfry_certificate_end_timestamp_seconds{instance="s-2"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="CertificateEnds",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: JoinFileEnds fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_join_file_end_timestamp_seconds{instance="s-1"}', values: '3000000+0x35 2500000+0x13'}
      - {series: 'belfry_join_file_end_timestamp_seconds{instance="s-2"}', values: '0+0x35 0+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JoinFileEnds",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="JoinFileEnds",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: JoinFileEnds at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_join_file_end_timestamp_seconds{instance="s-1"}', values: '_x4 3000000+0x35'}
      - {series: 'belfry_join_file_end_timestamp_seconds{instance="s-2"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="JoinFileEnds",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: TokenExpires fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_tokens_expiring{instance="s-1"}', values: '0+0x35 1+0x13'}
      - {series: 'belfry_tokens_expiring{instance="s-2"}', values: '0+0x35 0+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="TokenExpires",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="TokenExpires",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: TokenExpires at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_tokens_expiring{instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="TokenExpires",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: ExpiresSoon fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_expiring{kind="calendar",instance="s-1"}', values: '0+0x35 1+0x13'}
      - {series: 'belfry_expiring{kind="token",instance="s-1"}', values: '1+0x49'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ExpiresSoon",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ExpiresSoon",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ExpiresSoon at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_expiring{kind="calendar",instance="s-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ExpiresSoon",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: MemberCrashed fires within 1m
    interval: 5s
    input_series:
      - {series: 'belfry_crash_timestamp_seconds{job="belfry-worker",instance="w-1"}', values: '0+0x35 178+0x13'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberCrashed",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="MemberCrashed",alertstate="firing"})'
        eval_time: 240s
        exp_samples: [{labels: '{}', value: 1}]
  - name: MemberCrashed at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_crash_timestamp_seconds{job="belfry-worker",instance="w-1"}', values: '_x4 0+0x35'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="MemberCrashed",alertstate="firing"}[1h]))'
        eval_time: 180s
        exp_samples: []
  - name: PartDown fires within 1m30s
    interval: 5s
    input_series:
      - {series: 'belfry_part_down{instance="s-1",part="login"}', values: '0+0x35 1+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="PartDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="PartDown",alertstate="firing"})'
        eval_time: 265s
        exp_samples: [{labels: '{}', value: 1}]
  - name: PartDown at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_part_down{instance="s-1",part="login"}', values: '_x10 0+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="PartDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
  - name: PartDown at a restart of the provider
    interval: 5s
    input_series:
      - {series: 'belfry_part_down{instance="s-1",part="login"}', values: '0+0x10 1+0x8 0+0x20'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="PartDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
  - name: PartDown for an executor
    interval: 5s
    input_series:
      - {series: 'belfry_part_down{instance="s-1",part="container"}', values: '1+0x40'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="PartDown",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
  - name: ExecutorUnhealthy fires within 1m30s
    interval: 5s
    input_series:
      - {series: 'belfry_worker_executor_healthy{cluster="a",instance="w-1",executor="container"}', values: '1+0x35 0+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ExecutorUnhealthy",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
      - expr: 'count(ALERTS{alertname="ExecutorUnhealthy",alertstate="firing"})'
        eval_time: 265s
        exp_samples: [{labels: '{}', value: 1}]
  - name: ExecutorUnhealthy at a cold start
    interval: 5s
    input_series:
      - {series: 'belfry_worker_executor_healthy{cluster="a",instance="w-1",executor="container"}', values: '_x10 1+0x30'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ExecutorUnhealthy",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
  - name: ExecutorUnhealthy at a restart of the engine
    interval: 5s
    input_series:
      - {series: 'belfry_worker_executor_healthy{cluster="a",instance="w-1",executor="container"}', values: '1+0x10 0+0x8 1+0x20'}
    promql_expr_test:
      - expr: 'count(count_over_time(ALERTS{alertname="ExecutorUnhealthy",alertstate="firing"}[1h]))'
        eval_time: 175s
        exp_samples: []
