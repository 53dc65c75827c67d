# Addresses of Kafka, for the jobs.
kafka: kafka-service.kafka.svc:9092

# An existing database, such as postgresql://pipeline:PASSWORD@HOST:5432/pipeline with
# the tables of schema.sql. With "", the chart runs PostgreSQL.
database: ""

postgres:
  image: postgres:17-trixie
  storage: 5Gi
  storageClass: ""
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}

# The pods of the job pipeline/hourly, which exist only while it runs.
spark:
  # Properties of Spark. An executor's pod requests its memory and at least 384 MiB more.
  conf:
    spark.driver.memory: 512m
    spark.executor.instances: 2
    spark.executor.memory: 512m
    spark.kubernetes.executor.request.cores: 200m
  # Those of the driver's pod.
  resources:
    requests: {cpu: 200m, memory: 768Mi}
    limits: {memory: 1536Mi}

web:
  replicas: 1
  resources:
    requests: {cpu: 50m, memory: 64Mi}
    limits: {memory: 256Mi}

image:
  # REGISTRY/pipeline-web:TAG and REGISTRY/worker-spark:TAG
  registry: ghcr.io/belfry-cron
  tag: ""
  pullPolicy: IfNotPresent
