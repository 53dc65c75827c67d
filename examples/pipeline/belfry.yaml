# Values of the chart belfry that add the workers of the example pipeline.
pools:
  spark:
    cluster: spark
    queue: both
    replicas: 1
    slots: 2
    isolation: restricted
    scratch: 1Gi
    image: ghcr.io/belfry-cron/worker-spark:dev
    secrets: pipeline # of chart/
    kubernetesJobs: {namespaces: [belfry], secrets: true} # for the Spark step
    resources:
      requests: {cpu: 250m, memory: 1Gi}
      limits: {memory: 2Gi}
