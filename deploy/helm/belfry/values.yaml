# The connection to Kafka.
kafka:
  # HOST:PORT of one or more brokers. This is the address of deploy/helm/kafka.
  brokers: kafka-service.kafka.svc:9092
  # The number of brokers, which limits the number of replicas.
  count: 3
  # The prefix of all topics.
  prefix: belfry.
  tls:
    enabled: false
    # A Secret with ca.crt. If clients have certificates, it also contains tls.crt and
    # tls.key.
    existingSecret: ""
    clientCertificate: false
  sasl:
    # "", PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or AWS_MSK_IAM
    mechanism: ""
    user: ""
    # A Secret with the key password. For OAUTHBEARER the key is client-secret, or, without
    # a tokenUrl, token, which another program renews.
    existingSecret: ""
    oauth:
      tokenUrl: ""
      clientId: ""
      scopes: []
      audience: ""
      # Such as logicalCluster=lkc-1
      extensions: []
      # Whether the Secret also has ca.crt, for tokenUrl.
      privateCA: false
  # Such as 30s. The defaults are 1s and 1.5s.
  connectTimeout: ""
  requestTimeout: ""
  # The codec of Belfry's own records: none, gzip, snappy (the default), lz4 or zstd.
  compression: ""
  # The largest request, such as 1046528 for Event Hubs. 0 means 100 MiB.
  maxRequestBytes: 0

# An existing ServiceAccount for all pods. With AWS_MSK_IAM, it is the one with the role.
serviceAccountName: ""

# Settings for all pods. scheduler, server, each pool, and the hooks topics and test take the
# same keys for their own pods (docs/operating/chart.md), and also
#   serviceAccount: {create: false, name: "", annotations: {}, automountServiceAccountToken: false}
# scheduler, server and each pool also take env, extraEnv, envFrom, volumes, volumeMounts,
# initContainers and extraContainers.
nodeSelector: {}
tolerations: []
affinity: {}
# Empty spreads the replicas over zones and nodes where it can. A constraint without a
# labelSelector gets that of its pods.
topologySpreadConstraints: []
podLabels: {}
podAnnotations: {}
# Both are merged into the restricted standard, with user 65532. null removes one of its keys.
# securityContext: {fsGroup: 2000}
# containerSecurityContext: {readOnlyRootFilesystem: false}

# The topics, which are created before the roles start.
topics:
  create: true
  shards: 8
  # Partitions of each queue. Use at least as many as all pools of a cluster have workers.
  # These queues do not grow by themselves; "belfry status" says when to resize them.
  partitions: 12
  replication: 3

image:
  # The images are REGISTRY/scheduler:TAG, REGISTRY/server:TAG and REGISTRY/worker:TAG.
  registry: ghcr.io/belfry-cron
  # The default is the chart's appVersion.
  tag: ""
  # Pins images, as in {scheduler: "sha256:…", server: "sha256:…", worker: "sha256:…"}.
  digests: {}
  pullPolicy: IfNotPresent
  pullSecrets: []

# The contents of job files, by name. Belfry applies changes without a restart.
jobs: {}
#  jobs.yaml: |
#    jobs:
#      - name: hello
#        schedule: "* * * * *"
#        command: echo hello

# Other sources of job files.
jobsFrom:
  # A ConfigMap whose keys are job files, instead of jobs.
  existingConfigMap: ""
  # A folder in one of scheduler.volumeMounts, such as one that a sidecar syncs from git.
  path: ""
  # Whether subfolders are read too.
  recursive: false

scheduler:
  # At most topics.shards. Further replicas would own no shards.
  replicas: 2
  # How long before its due time a run is handed to a worker. It covers the failure of
  # a broker.
  lead: 35s
  resources:
    requests: {cpu: 100m, memory: 64Mi}
    limits: {memory: 512Mi}

server:
  replicas: 1
  port: 8080
  # The address for people. Without https, a proxy must encrypt the connections; list
  # its addresses in `proxy`. It may have a path, and notices link to it.
  publicURL: http://localhost:8080
  proxy: []
  # A Secret with the key session-key of at least 32 bytes. It is required for more than
  # one replica.
  sessionSecret: ""
  # A Secret with the key notices.yaml, and the files that it names: the targets of
  # notices (docs/jobs/notices.md).
  notices: ""
  # A Secret with the key hooks.yaml, and the files that it names: incoming webhooks
  # (docs/jobs/webhooks.md).
  hooks: ""
  # A Secret with the key client-secret, for single sign-on.
  oidcSecret: ""
  service:
    # ClusterIP (the default), NodePort or LoadBalancer
    type: ""
    annotations: {}
  # The Ingress takes its host and its path from publicURL.
  ingress:
    enabled: false
    ingressClassName: ""
    annotations: {}
    # Such as [{hosts: [belfry.example.org], secretName: belfry-tls}]
    tls: []
  # More variables, for example of BELFRY_OIDC_… (docs/operating/access.md). BELFRY_OIDC_GRANT has
  # one grant per line.
  env: {}
  # How long the history keeps runs, such as 30d. Empty means 90d.
  historyRetention: ""
  storage: 2Gi
  storageClass: ""
  resources:
    requests: {cpu: 50m, memory: 128Mi}
    limits: {memory: 512Mi}

# Workers also write the output of runs to their pods' logs (docs/operating/logs-and-traces.md).
logOutput: false

# Pools of workers, by name. All workers of a pool belong to one cluster.
pools:
  a:
    cluster: cluster-a
    queue: runs # runs, retries or both
    replicas: 2
    slots: 8
    # While slots equals softSlots, workers have spare slots beyond it (docs/operating/overload.md).
    # Any other number of slots is a hard limit. For a hard limit of 8, set softSlots to 0.
    softSlots: 8
    # restricted: all commands run as one user without rights and share the pod's
    # limits. privileged: the worker is root with all rights, so that commands can have
    # their own limits, users and virtual machines.
    isolation: restricted
    # How much commands may write to /tmp; a pod that writes more is evicted.
    scratch: 1Gi
    # Also: image (built FROM that of the worker, with what the commands need),
    # secrets (the name of a Secret, whose keys jobs name as {secret: KEY}), env (other
    # settings that `belfry worker --help` lists), volumes and volumeMounts (as in a pod),
    # labels (which jobs ask for with runs_on, such as {disk: ssd}), and
    # kubernetesJobs: {namespaces: [db], secrets: false}, with which the pool may create
    # Jobs there, and Secrets for jobs that have secrets (docs/jobs/kubernetes-jobs.md).
    resources:
      requests: {cpu: 250m, memory: 256Mi}
      limits: {memory: 1Gi}
  retry-a:
    cluster: cluster-a
    queue: retries
    replicas: 1
    slots: 4
    softSlots: 4
    isolation: restricted
    scratch: 1Gi
    resources:
      requests: {cpu: 100m, memory: 128Mi}
      limits: {memory: 512Mi}

# The time in seconds that running commands have when a worker stops, and the time after
# which Kubernetes kills the worker. The second must be at least 30 s longer.
drainSeconds: 30
terminationGraceSeconds: 60

# If a node has no room, schedulers and the server have priority over workers.
priorityClass:
  create: true
  value: 100000

networkPolicy:
  enabled: true
  kafkaPorts: [9092, 9094, 9096]
  # Ports of the OIDC provider and of the targets of notices. For e-mail, add 587 or 465.
  serverPorts: [80, 443]
  # Ports for the sidecars and init containers of schedulers, if they have any.
  schedulerPorts: [22, 443]
  # Ports of the API server, for pools with kubernetesJobs.
  kubernetesPorts: [443, 6443]
  # Whether the commands of jobs may connect to any address.
  workersReachAll: true

monitoring:
  # For the Prometheus Operator: scrape the roles, and add these files of
  # deploy/prometheus/rules. The chart kafka has the file kafka; list it for another Kafka.
  podMonitor: false
  interval: 5s
  prometheusRule: false
  ruleFiles: [members, runs, server, hosts, alerting]
  # The labels by which your Prometheus selects both, such as {release: prometheus}.
  labels: {}
  # The label installation of this release's series and alerts. Empty means the namespace,
  # followed by the release's name unless that is belfry.
  installation: ""
  # The beginning of the alerts' links to dashboards. Empty means Prometheus' external
  # label grafana.
  grafanaURL: ""
  # The dashboards of deploy/grafana, as ConfigMaps for Grafana's sidecar, and the UID of
  # their data source.
  dashboards: false
  datasource: prometheus

test:
  # `helm test` runs a job, which is not signed, in the cluster of this pool. With "",
  # there is no test.
  pool: a
