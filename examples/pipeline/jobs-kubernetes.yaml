# The jobs of jobs.yaml, with Spark in pods of its own. README.md describes them.
clusters: [spark]

defaults:
  timezone: UTC
  timeout: 10m
  working_dir: /opt/pipeline # folder of the programs
  env: # from the worker, so that this file is the same everywhere
    PIPELINE_BROKERS: {secret: pipeline-brokers}
    PIPELINE_DATABASE: {secret: pipeline-database}
  labels: {pipeline: sales}

jobs:
  - name: pipeline/orders
    description: Writes the made-up orders of the last hour to Kafka.
    schedule: "0 * * * *"
    command: [python3, orders.py]
    outputs: [count]
    catch_up: {policy: all, window: 7d}
    retries: 3

  - name: pipeline/hourly
    description: Adds up the orders of the last hour by region, with Spark.
    needs: [pipeline/orders] # without a schedule, it has the due times of this job
    kubernetes: {namespace: belfry, from: cronjob/pipeline-hourly} # of chart/
    outputs: [count]
    catch_up: {policy: all, window: 7d}
    on_lost: retry # an hour may be computed twice, but hourly.py stores it once
    retries: 3
    retry_backoff: {initial: 5s}
    notify:
      - when: [failed, recovered]
        to: [data-team]
    done_by: "06:00"

  - name: pipeline/regions
    description: Loads the names of the regions.
    schedule: "0 1 * * *"
    command: [python3, regions.py]
    retries: 3

  - name: pipeline/check
    description: Fails if the sums in PostgreSQL are not those of the orders.
    needs: [pipeline/hourly]
    command: [python3, check.py]
    catch_up: {policy: all, window: 7d}
    retries: 2
