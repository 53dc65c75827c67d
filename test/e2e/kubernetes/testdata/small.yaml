# A small installation, with values that release 0.8 has too.
kafka: {count: 1}
topics: {replication: 1, shards: 2, partitions: 4}
scheduler: {replicas: 1}
server:
  env: {BELFRY_API_RATE: 100}
pools:
  a: {replicas: 1}
