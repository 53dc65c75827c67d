# Prometheus for Belfry. It works with 2.42 and later and with 3.x. The addresses to
# scrape are in files next to this one, which Prometheus reads again when they change:
#
#   targets/belfry-worker.yml:  [{targets: ['host-1:9392'], labels: {}}]
#
# Rules and panels use classic histograms. Do not start 2.x with
# --enable-feature=native-histograms: Prometheus then drops the classic form, and alerts
# about late runs cannot fire. From 3.9 on, set scrape_native_histograms and
# always_scrape_classic_histograms in global to keep both.
global:
  scrape_interval: 5s
  scrape_timeout: 4s
  evaluation_interval: 5s
  external_labels:
    installation: belfry # a name for each Kafka on which Belfry runs
    grafana: http://localhost:3000 # the beginning of links to dashboards
    manual: http://localhost:8080/docs # the beginning of links to runbooks: a server of Belfry

rule_files:
  - rules/*.yml

alerting:
  alert_relabel_configs:
    - {action: labeldrop, regex: grafana|manual}
  alertmanagers:
    - file_sd_configs: [{files: [targets/alertmanager.yml]}]

scrape_configs:
  # Workers add their cluster to their metrics. With honor_labels, it wins over a label
  # of the target.
  - job_name: belfry-scheduler
    honor_labels: true
    sample_limit: 5000
    file_sd_configs: [{files: [targets/belfry-scheduler.yml]}]
  - job_name: belfry-worker
    honor_labels: true
    sample_limit: 1000
    file_sd_configs: [{files: [targets/belfry-worker.yml]}]
  - job_name: belfry-up
    honor_labels: true
    sample_limit: 5000
    file_sd_configs: [{files: [targets/belfry-up.yml]}]

  - job_name: belfry-server
    honor_labels: true
    sample_limit: 1000
    file_sd_configs: [{files: [targets/belfry-server.yml]}]

  # Servers expose the state of jobs at a separate path. All jobs are scraped once a
  # minute, and heartbeats (examples/heartbeat.yaml) more often.
  - job_name: belfry-jobs
    metrics_path: /metrics/jobs
    scrape_interval: 1m
    scrape_timeout: 30s
    sample_limit: 50000
    file_sd_configs: [{files: [targets/belfry-server.yml, targets/belfry-up.yml]}]
  - job_name: belfry-heartbeat
    metrics_path: /metrics/jobs
    params: {job: [heartbeat-*]}
    file_sd_configs: [{files: [targets/belfry-server.yml, targets/belfry-up.yml]}]

  - job_name: kafka
    file_sd_configs: [{files: [targets/kafka.yml]}]
  # ZooKeeper has hundreds of metrics, and their names have no prefix.
  - job_name: zookeeper
    file_sd_configs: [{files: [targets/zookeeper.yml]}]
    metric_relabel_configs:
      - source_labels: [__name__]
        regex: avg_latency|max_latency|num_alive_connections|outstanding_requests|quorum_size|znode_count|fsynctime_sum|fsynctime_count
        action: keep
      - {source_labels: [__name__], regex: (.*), target_label: __name__, replacement: zookeeper_$1}

  # MirrorMaker (deploy/jmx/mirror.yml) and the verification producer (test/faults/verify),
  # where there are any.
  - job_name: mirror
    file_sd_configs: [{files: [targets/mirror.yml]}]
  - job_name: verify
    file_sd_configs: [{files: [targets/verify.yml]}]

  - job_name: node
    file_sd_configs: [{files: [targets/node.yml]}]
  # How long the names of brokers take to resolve: blackbox_exporter, beside Prometheus,
  # connects to each of targets/names.yml.
  - job_name: names
    metrics_path: /probe
    params: {module: [tcp_connect]}
    file_sd_configs: [{files: [targets/names.yml]}]
    relabel_configs:
      - {source_labels: [__address__], target_label: __param_target}
      - {source_labels: [__address__], target_label: instance}
      - {target_label: __address__, replacement: '127.0.0.1:9115'}
  - job_name: prometheus
    file_sd_configs: [{files: [targets/prometheus.yml]}]
  - job_name: alertmanager
    file_sd_configs: [{files: [targets/alertmanager.yml]}]
