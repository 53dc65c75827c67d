# Belfry with one broker and only the pool of examples/pipeline, so that two fit on a node
# with two processors.
kafka: {count: 1}
topics: {shards: 3, partitions: 2, replication: 1}
scheduler: {replicas: 1}
priorityClass: {create: false} # it would outlast the namespace
pools:
  a: null
  retry-a: null
  spark:
    resources:
      requests: {cpu: 100m, memory: 256Mi}
test: {pool: spark}
