# Kafka's metrics for Prometheus, for brokers and controllers with KRaft and for brokers
# with ZooKeeper. The rules only allow the necessary metrics. All of them together are
# 6,000 series, which take seconds to read.
#
#   KAFKA_OPTS=-javaagent:/opt/jmx/jmx_prometheus_javaagent-1.0.1.jar=9404:/opt/jmx/kafka.yml
#
# The agent runs in the broker's process. It needs no JMX port and also exposes the
# metrics of the JVM. If you cannot change how the broker starts, run the exporter as a
# separate process (jmx_prometheus_httpserver) with hostPort.
lowercaseOutputName: true
includeObjectNames:
  - kafka.controller:type=KafkaController,name=*
  - kafka.controller:type=ControllerStats,name=UncleanLeaderElectionsPerSec
  - kafka.server:type=ReplicaManager,name=*
  - kafka.server:type=KafkaRequestHandlerPool,name=RequestHandlerAvgIdlePercent
  - kafka.server:type=BrokerTopicMetrics,name=*
  - kafka.server:type=raft-metrics
  - kafka.server:type=SessionExpireListener,name=SessionState
  - kafka.log:type=LogManager,name=OfflineLogDirectoryCount
  - kafka.network:type=RequestMetrics,name=*,request=Produce,*
  - kafka.network:type=RequestMetrics,name=*,request=Fetch,*
  - kafka.network:type=RequestMetrics,name=*,request=FetchConsumer,*
  - kafka.network:type=RequestMetrics,name=*,request=EndTxn,*
  - kafka.network:type=RequestMetrics,name=*,request=AddPartitionsToTxn,*
  - kafka.network:type=RequestMetrics,name=*,request=TxnOffsetCommit,*
  - kafka.network:type=RequestMetrics,name=*,request=Metadata,*
  - kafka.network:type=RequestChannel,name=RequestQueueSize
  - kafka.network:type=SocketServer,name=NetworkProcessorAvgIdlePercent
# With `cache`, the exporter matches a name against a pattern once, and not at each scrape. A pattern that
# looks at the value cannot have it.
rules:
  # Controllers.
  - pattern: kafka.controller<type=KafkaController, name=ActiveControllerCount><>Value
    cache: true
    name: kafka_controller_active_controllers
    type: GAUGE
    help: 1 on the active controller, else 0.
  - pattern: kafka.controller<type=KafkaController, name=OfflinePartitionsCount><>Value
    cache: true
    name: kafka_controller_offline_partitions
    type: GAUGE
    help: Partitions without a leader, by the active controller.
  - pattern: kafka.controller<type=KafkaController, name=(ActiveBrokerCount|FencedBrokerCount|GlobalPartitionCount|GlobalTopicCount|PreferredReplicaImbalanceCount)><>Value
    cache: true
    name: kafka_controller_$1
    type: GAUGE
    help: As Kafka calls it.
  - pattern: kafka.controller<type=ControllerStats, name=UncleanLeaderElectionsPerSec><>Count
    cache: true
    name: kafka_controller_unclean_elections_total
    type: COUNTER
    help: Replicas made leader that were not in sync.
  - pattern: 'kafka.server<type=SessionExpireListener, name=SessionState><>Value: CONNECTED'
    name: kafka_server_zookeeper_connected
    value: 1
    type: GAUGE
    help: 1 if the broker is connected to ZooKeeper, else 0.
  - pattern: kafka.server<type=SessionExpireListener, name=SessionState><>Value
    name: kafka_server_zookeeper_connected
    value: 0
    type: GAUGE
    help: 1 if the broker is connected to ZooKeeper, else 0.

  # Replicas.
  - pattern: kafka.server<type=ReplicaManager, name=UnderReplicatedPartitions><>Value
    cache: true
    name: kafka_server_under_replicated_partitions
    type: GAUGE
    help: Partitions led here that lack a replica in sync.
  - pattern: kafka.server<type=ReplicaManager, name=UnderMinIsrPartitionCount><>Value
    cache: true
    name: kafka_server_under_min_isr_partitions
    type: GAUGE
    help: Partitions led here with fewer replicas in sync than writes need.
  - pattern: kafka.server<type=ReplicaManager, name=(LeaderCount|PartitionCount|OfflineReplicaCount|AtMinIsrPartitionCount)><>Value
    cache: true
    name: kafka_server_$1
    type: GAUGE
    help: As Kafka calls it.
  - pattern: kafka.server<type=ReplicaManager, name=Isr(Shrinks|Expands)PerSec><>Count
    cache: true
    name: kafka_server_isr_$1_total
    type: COUNTER
    help: Times a replica fell out of sync, or came back.
  - pattern: kafka.log<type=LogManager, name=OfflineLogDirectoryCount><>Value
    cache: true
    name: kafka_server_offline_log_dirs
    type: GAUGE
    help: Folders that the broker does not use any more after an error.

  # Work.
  - pattern: kafka.server<type=KafkaRequestHandlerPool, name=RequestHandlerAvgIdlePercent><>OneMinuteRate
    cache: true
    name: kafka_server_request_handler_idle_ratio
    type: GAUGE
    help: For which part of the last minute request handlers were idle.
  - pattern: kafka.server<type=BrokerTopicMetrics, name=(BytesIn|BytesOut|MessagesIn|TotalProduceRequests|TotalFetchRequests|FailedProduceRequests|FailedFetchRequests)PerSec><>Count
    cache: true
    name: kafka_server_$1_total
    type: COUNTER
    help: As Kafka calls it, over all topics.
  - pattern: kafka.network<type=RequestChannel, name=RequestQueueSize><>Value
    cache: true
    name: kafka_network_request_queue_size
    type: GAUGE
    help: Requests that wait for a handler.
  - pattern: kafka.network<type=SocketServer, name=NetworkProcessorAvgIdlePercent><>Value
    cache: true
    name: kafka_network_processor_idle_ratio
    type: GAUGE
    help: For which part of the time network threads were idle.
  - pattern: kafka.network<type=RequestMetrics, name=(Total|RequestQueue|Local|Remote|ResponseQueue)TimeMs, request=(.+)><>(50|99)thPercentile
    cache: true
    name: kafka_network_request_$1_milliseconds
    type: GAUGE
    help: How long requests take in all, and by part.
    labels: {request: $2, quantile: "0.$3"}
  - pattern: kafka.network<type=RequestMetrics, name=RequestsPerSec, request=(.+), version=(.+)><>Count
    cache: true
    name: kafka_network_requests_total
    type: COUNTER
    help: Requests by version.
    labels: {request: $1, version: $2}
  - pattern: kafka.server<type=raft-metrics><>(current-epoch|high-watermark|log-end-offset|commit-latency-avg)
    cache: true
    name: kafka_raft_$1
    type: GAUGE
    help: As Kafka calls it.
