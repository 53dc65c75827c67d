# The distributed cron on one machine. It needs Docker with Compose 2.27 or later.
#
#   docker compose up                          # builds the images, and runs the jobs of examples/compose
#   docker compose --profile observability up  # adds Prometheus, Alertmanager and Grafana
#   docker compose exec server belfry token create me --role admin  # logs you in at http://localhost:8080
#
# The services are defined in deploy/compose/compose.yaml. See docs/operating/compose.md.
name: belfry-demo # `make up` uses the name belfry

# No image is published, so none may be pulled. Only one service builds each image.
x-build: &build {context: ., dockerfile: deploy/docker/Dockerfile}

x-worker: &worker
  BELFRY_LOG_FORMAT: text
  BELFRY_LOG_OUTPUT: ${LOG_OUTPUT:-true}

services:
  kafka:
    extends: {file: deploy/compose/compose.yaml, service: kafka}
    profiles: !reset []
    pull_policy: never
    build: {<<: *build, target: kafka}

  scheduler:
    extends: {file: deploy/compose/compose.yaml, service: scheduler}
    profiles: !reset []
    pull_policy: never
    build: {<<: *build, target: scheduler}
    environment: {BELFRY_LOG_FORMAT: text, BELFRY_JOBS: /etc/belfry/jobs, BELFRY_RECURSIVE: "${JOBS_RECURSIVE:-false}"}
    volumes: !override
      - ${JOBS_DIR:-./examples/compose}:/etc/belfry/jobs:ro,z
      - scheduler-crashes:/tmp/belfry-65532
    # The scheduler applies the jobs, whose first due times would be missed without workers.
    depends_on:
      worker-a1: {condition: service_healthy}
      worker-b: {condition: service_healthy}

  worker-a1:
    extends: {file: deploy/compose/compose.yaml, service: worker}
    profiles: !reset []
    pull_policy: never
    build: {<<: *build, target: worker}
    hostname: worker-a1
    environment: {<<: *worker, BELFRY_NAME: worker-a1, BELFRY_CLUSTER: cluster-a}
    volumes: [worker-a1-crashes:/tmp/belfry-65532]
  worker-a2:
    extends: {file: deploy/compose/compose.yaml, service: worker}
    profiles: !reset []
    pull_policy: never
    hostname: worker-a2
    environment: {<<: *worker, BELFRY_NAME: worker-a2, BELFRY_CLUSTER: cluster-a}
    volumes: [worker-a2-crashes:/tmp/belfry-65532]
  retry-a:
    extends: {file: deploy/compose/compose.yaml, service: retry}
    profiles: !reset []
    pull_policy: never
    hostname: retry-a
    environment: {<<: *worker, BELFRY_NAME: retry-a, BELFRY_CLUSTER: cluster-a}
    volumes: [retry-a-crashes:/tmp/belfry-65532]
  worker-b:
    extends: {file: deploy/compose/compose.yaml, service: worker}
    profiles: !reset []
    pull_policy: never
    hostname: worker-b
    environment: {<<: *worker, BELFRY_NAME: worker-b, BELFRY_CLUSTER: cluster-b}
    volumes: [worker-b-crashes:/tmp/belfry-65532]
  retry-b:
    extends: {file: deploy/compose/compose.yaml, service: retry}
    profiles: !reset []
    pull_policy: never
    hostname: retry-b
    environment: {<<: *worker, BELFRY_NAME: retry-b, BELFRY_CLUSTER: cluster-b}
    volumes: [retry-b-crashes:/tmp/belfry-65532]

  server:
    extends: {file: deploy/compose/compose.yaml, service: server}
    profiles: !reset []
    pull_policy: never
    build: {<<: *build, target: server}
    # The server creates its own session key, in its volume.
    environment: {BELFRY_LOG_FORMAT: text, BELFRY_BROKERS: "kafka:9092", BELFRY_SESSION_KEY: ""}
    secrets: !reset []
    depends_on: !override
      kafka: {condition: service_healthy}

  prometheus:
    extends: {file: deploy/compose/compose.yaml, service: prometheus}
    volumes: ["./deploy/compose/demo-targets:/etc/prometheus/targets:ro,z"]
    depends_on: !override [scheduler]
  alertmanager:
    extends: {file: deploy/compose/compose.yaml, service: alertmanager}
    volumes:
      - ${PAGERDUTY_KEY_FILE:-/dev/null}:/etc/alertmanager/pagerduty.key:ro
      - ${PAGERDUTY_KEY_FILE:-/dev/null}:/etc/alertmanager/pagerduty-cluster-b.key:ro
  grafana:
    extends: {file: deploy/compose/compose.yaml, service: grafana}
    profiles: !override [observability]
    # Visitors can view the dashboards. There is no account, because it would have a default password.
    environment: {GF_SECURITY_DISABLE_INITIAL_ADMIN_CREATION: "true", GF_AUTH_DISABLE_LOGIN_FORM: "true"}

volumes:
  kafka:
  server:
  prometheus:
  alertmanager:
  scheduler-crashes:
  server-crashes:
  worker-a1-crashes:
  worker-a2-crashes:
  retry-a-crashes:
  worker-b-crashes:
  retry-b-crashes:
