# Use an odd number, because the nodes are also controllers, which need a majority.
replicas: 3
# The number of replicas, and how many of them must have a record before it is
# acknowledged.
replication: 3
minInSync: 2

# The service for clients, in the namespace of the release (kafka).
service: kafka-service

# The ID of the cluster, which must never change (kafka-storage random-uuid).
clusterId: QmVsZnJ5S3ViZXJuZXRlcw

image:
  # REGISTRY/kafka:TAG
  registry: ghcr.io/belfry-cron
  tag: ""
  # Pins the image, as in sha256:….
  digest: ""
  pullPolicy: IfNotPresent

heap: 512m
storage: 10Gi
storageClass: ""
resources:
  requests: {cpu: 250m, memory: 900Mi}
  limits: {memory: 1200Mi}

# Settings of the brokers' pods.
nodeSelector: {}
tolerations: []
affinity: {}
# Empty spreads the replicas over zones and nodes where it can. A constraint without a
# labelSelector gets that of its pods.
topologySpreadConstraints: []
podLabels: {}
podAnnotations: {}

# The time in seconds that a broker has to hand over its partitions and stop.
terminationGraceSeconds: 120

monitoring:
  # Each broker serves the metrics of deploy/jmx/kafka.yml on port 9404.
  metrics: true
  # For the Prometheus Operator: scrape them, and add deploy/prometheus/rules/kafka.yml.
  podMonitor: false
  prometheusRule: false
  interval: 5s
  # The labels by which your Prometheus selects both, such as {release: prometheus}.
  labels: {}
  # The label installation of the Belfry that uses this Kafka. Empty means the namespace,
  # or belfry in the namespace kafka.
  installation: ""
  # The beginning of the alerts' links to dashboards. Empty means Prometheus' external
  # label grafana.
  grafanaURL: ""

networkPolicy:
  enabled: true
