# Belfry with three Kafka brokers on one machine. `make up` builds the images and starts it.
# See docs/operating/compose.md. It works with Compose v2 and docker-compose 1.29.
# The compose.yaml at the root of the repository extends these services.
#
#   full   three brokers, two schedulers, the server, and for each of cluster-a and
#          cluster-b a worker and a retry worker
#   small  one broker, one scheduler, one worker, one retry worker
#
# You can add these profiles to full:
#
#   observability  Prometheus and Alertmanager
#   grafana        the dashboards
#   pipeline       a worker with Spark, PostgreSQL and a page, for examples/pipeline
#
# For example: make up PROFILE="full observability grafana". To run Kafka 3.9 with
# ZooKeeper, use `make up KAFKA=zookeeper`, which adds zookeeper.yaml.
#
# Ports are only published on the loopback interface. Jobs come from the file in JOBS
# (examples/jobs.yaml), and the targets of notices from the folder in NOTICES (./notices).
# With LOG_OUTPUT=true, the workers' logs have the output of runs.

x-logging: &logging
  driver: json-file
  options: {max-size: 10m, max-file: "3"}

x-kafka: &kafka
  image: belfry/kafka:${TAG:-dev}
  restart: unless-stopped
  logging: *logging
  stop_grace_period: 60s
  profiles: [full]
  deploy: {resources: {limits: {memory: 900M}}}

x-kafka-settings: &kafka-settings
  CLUSTER_ID: ${CLUSTER_ID:-QmVsZnJ5Q29tcG9zZTAwMQ}
  KAFKA_PROCESS_ROLES: broker,controller
  KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093
  KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
  KAFKA_INTER_BROKER_LISTENER_NAME: INTERNAL
  KAFKA_LISTENERS: INTERNAL://:9092,CONTROLLER://:9093,HOST://:9094
  KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: INTERNAL:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
  KAFKA_DEFAULT_REPLICATION_FACTOR: 3
  KAFKA_MIN_INSYNC_REPLICAS: 2
  KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 3
  KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 2
  KAFKA_OFFSETS_TOPIC_NUM_PARTITIONS: 12
  KAFKA_TRANSACTION_STATE_LOG_NUM_PARTITIONS: 12
  KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: "false"
  KAFKA_AUTO_CREATE_TOPICS_ENABLE: "false"
  KAFKA_GROUP_INITIAL_REBALANCE_DELAY_MS: 0
  KAFKA_HEAP: 384m
  METRICS_PORT: 9404

# Each role also has a volume at /tmp/belfry-65532, because its crash records must outlast
# a restart, which empties /tmp.
x-role: &role
  restart: unless-stopped
  logging: *logging
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:${NO_NEW_PRIVILEGES:-true}"]
  tmpfs: [/tmp]
  profiles: [full]
  depends_on: &topics
    topics: {condition: service_completed_successfully}

x-brokers: &brokers
  BELFRY_BROKERS: kafka-1:9092,kafka-2:9092,kafka-3:9092

x-worker-settings: &worker-settings
  <<: *brokers
  BELFRY_LOG_OUTPUT: "${LOG_OUTPUT:-false}"
  XDG_STATE_HOME: /tmp/belfry-65532/state # on the volume, so that a restart releases the worker's locks

services:
  kafka-1:
    <<: *kafka
    hostname: kafka-1
    environment:
      <<: *kafka-settings
      KAFKA_NODE_ID: 1
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-1:9092,HOST://localhost:${PORT_KAFKA_1:-19092}
    ports: ["127.0.0.1:${PORT_KAFKA_1:-19092}:9094"]
    volumes: [kafka-1:/var/lib/kafka]
  kafka-2:
    <<: *kafka
    hostname: kafka-2
    environment:
      <<: *kafka-settings
      KAFKA_NODE_ID: 2
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-2:9092,HOST://localhost:${PORT_KAFKA_2:-19093}
    ports: ["127.0.0.1:${PORT_KAFKA_2:-19093}:9094"]
    volumes: [kafka-2:/var/lib/kafka]
  kafka-3:
    <<: *kafka
    hostname: kafka-3
    environment:
      <<: *kafka-settings
      KAFKA_NODE_ID: 3
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka-3:9092,HOST://localhost:${PORT_KAFKA_3:-19094}
    ports: ["127.0.0.1:${PORT_KAFKA_3:-19094}:9094"]
    volumes: [kafka-3:/var/lib/kafka]

  # Runs once. The number of brokers determines the number of replicas.
  topics:
    image: belfry/scheduler:${TAG:-dev}
    logging: *logging
    profiles: [full]
    entrypoint: [/usr/bin/belfry, topics, create, --clusters, "cluster-a,cluster-b", --wait, 2m]
    environment: *brokers
    healthcheck: {disable: true}
    restart: on-failure:3 # on a busy machine, new brokers may not answer in time
    depends_on:
      kafka-1: {condition: service_healthy}
      kafka-2: {condition: service_healthy}
      kafka-3: {condition: service_healthy}

  scheduler-1: &scheduler
    <<: *role
    image: belfry/scheduler:${TAG:-dev}
    hostname: scheduler-1
    # Schedulers apply the jobs, whose first due times would be missed without workers.
    depends_on:
      <<: *topics
      worker-a: {condition: service_healthy}
      worker-b: {condition: service_healthy}
    environment: &scheduler-settings
      <<: *brokers
      BELFRY_NAME: scheduler-1
      BELFRY_JOBS: /etc/belfry/jobs.yaml
      XDG_STATE_HOME: /tmp/belfry-65532/state # on the volume, so that it restarts while its job files are away
    volumes:
      - &jobs "${JOBS:-../../examples/jobs.yaml}:/etc/belfry/jobs.yaml:ro,z"
      - scheduler-1-crashes:/tmp/belfry-65532
  scheduler-2:
    <<: *scheduler
    hostname: scheduler-2
    volumes: [*jobs, scheduler-2-crashes:/tmp/belfry-65532]
    environment: {<<: *scheduler-settings, BELFRY_NAME: scheduler-2}

  worker-a: &worker
    <<: *role
    image: belfry/worker:${TAG:-dev}
    hostname: worker-a
    volumes: [worker-a-crashes:/tmp/belfry-65532]
    healthcheck: {start_period: 5m} # a slow first start must not keep the schedulers from starting
    stop_grace_period: 60s # longer than BELFRY_DRAIN
    environment: {<<: *worker-settings, BELFRY_NAME: worker-a, BELFRY_CLUSTER: cluster-a, BELFRY_QUEUE: runs, BELFRY_DRAIN: 30s}
  retry-a:
    <<: *worker
    hostname: retry-a
    volumes: [retry-a-crashes:/tmp/belfry-65532]
    environment: {<<: *worker-settings, BELFRY_NAME: retry-a, BELFRY_CLUSTER: cluster-a, BELFRY_QUEUE: retries, BELFRY_DRAIN: 30s}
  worker-b:
    <<: *worker
    hostname: worker-b
    volumes: [worker-b-crashes:/tmp/belfry-65532]
    environment: {<<: *worker-settings, BELFRY_NAME: worker-b, BELFRY_CLUSTER: cluster-b, BELFRY_QUEUE: runs, BELFRY_DRAIN: 30s}
  retry-b:
    <<: *worker
    hostname: retry-b
    volumes: [retry-b-crashes:/tmp/belfry-65532]
    environment: {<<: *worker-settings, BELFRY_NAME: retry-b, BELFRY_CLUSTER: cluster-b, BELFRY_QUEUE: retries, BELFRY_DRAIN: 30s}

  server:
    <<: *role
    image: belfry/server:${TAG:-dev}
    hostname: server
    environment:
      <<: *brokers
      BELFRY_NAME: server
      BELFRY_HTTP_PLAIN: "true" # the port is only published on the loopback interface
      BELFRY_PUBLIC_URL: http://localhost:${PORT_SERVER:-8080}
      BELFRY_SESSION_KEY: /run/secrets/session-key
      BELFRY_NOTICES: /etc/belfry/notices/notices.yaml
    secrets: [session-key]
    ports: ["127.0.0.1:${PORT_SERVER:-8080}:8080"]
    volumes:
      - server:/var/lib/belfry
      - server-crashes:/tmp/belfry-65532
      - ${NOTICES:-./notices}:/etc/belfry/notices:ro,z

  # The profile small: one of each.
  kafka:
    <<: *kafka
    profiles: [small]
    hostname: kafka
    environment:
      <<: *kafka-settings
      KAFKA_NODE_ID: 1
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_ADVERTISED_LISTENERS: INTERNAL://kafka:9092,HOST://localhost:${PORT_KAFKA:-19095}
      KAFKA_DEFAULT_REPLICATION_FACTOR: 1
      KAFKA_MIN_INSYNC_REPLICAS: 1
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
    ports: ["127.0.0.1:${PORT_KAFKA:-19095}:9094"]
    volumes: [kafka:/var/lib/kafka]
  scheduler:
    <<: *scheduler
    profiles: [small]
    hostname: scheduler
    volumes: [*jobs, scheduler-crashes:/tmp/belfry-65532]
    environment: {<<: *scheduler-settings, BELFRY_BROKERS: "kafka:9092", BELFRY_NAME: scheduler}
    depends_on: &small {kafka: {condition: service_healthy}}
  worker:
    <<: *worker
    profiles: [small]
    hostname: worker
    volumes: [worker-crashes:/tmp/belfry-65532]
    environment: {<<: *worker-settings, BELFRY_BROKERS: "kafka:9092", BELFRY_NAME: worker, BELFRY_CLUSTER: cluster-a, BELFRY_QUEUE: runs, BELFRY_DRAIN: 30s}
    depends_on: *small
  retry:
    <<: *worker
    profiles: [small]
    hostname: retry
    volumes: [retry-crashes:/tmp/belfry-65532]
    environment: {<<: *worker-settings, BELFRY_BROKERS: "kafka:9092", BELFRY_NAME: retry, BELFRY_CLUSTER: cluster-a, BELFRY_QUEUE: retries, BELFRY_DRAIN: 30s}
    depends_on: *small

  # The example pipeline: make up PROFILE="full pipeline" JOBS=../../examples/pipeline/jobs.yaml
  worker-spark:
    <<: *worker
    image: belfry/worker-spark:${TAG:-dev}
    profiles: [pipeline]
    hostname: worker-spark
    volumes: [worker-spark-crashes:/tmp/belfry-65532]
    environment:
      <<: *worker-settings
      BELFRY_NAME: worker-spark
      BELFRY_CLUSTER: spark
      BELFRY_SLOTS: 2
      BELFRY_DRAIN: 30s
      BELFRY_SECRET_PIPELINE_BROKERS: kafka-1:9092,kafka-2:9092,kafka-3:9092
      BELFRY_SECRET_PIPELINE_DATABASE: &database postgresql://pipeline@postgres:5432/pipeline
  pipeline-web:
    image: belfry/pipeline-web:${TAG:-dev}
    restart: unless-stopped
    logging: *logging
    read_only: true
    profiles: [pipeline]
    environment: {PIPELINE_DATABASE: *database}
    ports: ["127.0.0.1:${PORT_PIPELINE:-5000}:5000"]
  postgres:
    image: ${POSTGRES_IMAGE:-postgres:17-trixie}
    restart: unless-stopped
    logging: *logging
    profiles: [pipeline]
    # Only the containers of this file can reach it.
    environment: {POSTGRES_USER: pipeline, POSTGRES_HOST_AUTH_METHOD: trust, PGDATA: /var/lib/postgresql/data/pipeline}
    volumes:
      - ../../examples/pipeline/chart/schema.sql:/docker-entrypoint-initdb.d/schema.sql:ro,z
      - postgres:/var/lib/postgresql/data

  prometheus:
    image: ${PROMETHEUS_IMAGE:-prom/prometheus:v3.5.0}
    restart: unless-stopped
    logging: *logging
    profiles: [observability]
    depends_on: *topics # like the roles, so that it raises no alert while Kafka starts
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/prometheus, --enable-feature=exemplar-storage]
    ports: ["127.0.0.1:${PORT_PROMETHEUS:-9090}:9090"]
    volumes:
      - ../prometheus/prometheus.yml:/etc/prometheus/prometheus.yml:ro,z
      - ../prometheus/rules:/etc/prometheus/rules:ro,z
      - ./targets:/etc/prometheus/targets:ro,z
      - prometheus:/prometheus
  alertmanager:
    image: ${ALERTMANAGER_IMAGE:-prom/alertmanager:v0.28.1}
    restart: unless-stopped
    logging: *logging
    profiles: [observability]
    entrypoint: [/bin/sh, /etc/alertmanager/start, /etc/alertmanager, /alertmanager]
    ports: ["127.0.0.1:${PORT_ALERTMANAGER:-9093}:9093"]
    volumes:
      - ./start-alertmanager:/etc/alertmanager/start:ro,z
      - ../alertmanager/alertmanager.yml:/etc/alertmanager/alertmanager.yml:ro,z
      - ./secrets/pagerduty-key:/etc/alertmanager/pagerduty.key:ro,z
      - ./secrets/pagerduty-key:/etc/alertmanager/pagerduty-cluster-b.key:ro,z
      - alertmanager:/alertmanager
  grafana:
    image: ${GRAFANA_IMAGE:-grafana/grafana:12.1.0}
    restart: unless-stopped
    logging: *logging
    profiles: [grafana]
    environment:
      PROMETHEUS_URL: http://prometheus:9090
      GF_AUTH_ANONYMOUS_ENABLED: "true"
      GF_DASHBOARDS_DEFAULT_HOME_DASHBOARD_PATH: /var/lib/grafana/dashboards/belfry/belfry-overview.json
    ports: ["127.0.0.1:${PORT_GRAFANA:-3000}:3000"]
    volumes:
      - ../grafana/provisioning/dashboards:/etc/grafana/provisioning/dashboards:ro,z
      - ../grafana/provisioning/datasources:/etc/grafana/provisioning/datasources:ro,z
      - ../grafana/dashboards:/var/lib/grafana/dashboards/belfry:ro,z

secrets:
  session-key: {file: ./secrets/session-key}

volumes:
  kafka:
  kafka-1:
  kafka-2:
  kafka-3:
  server:
  postgres:
  prometheus:
  alertmanager:
  scheduler-1-crashes:
  scheduler-2-crashes:
  worker-a-crashes:
  retry-a-crashes:
  worker-b-crashes:
  retry-b-crashes:
  server-crashes:
  scheduler-crashes:
  worker-crashes:
  retry-crashes:
  worker-spark-crashes:
