# Changes compose.yaml: the three brokers run Kafka 3.9 with three ZooKeepers (make up
# KAFKA=zookeeper). An empty variable removes a setting.

x-kafka: &kafka
  image: belfry/kafka-zookeeper:${TAG:-dev}
  depends_on: [zookeeper-1, zookeeper-2, zookeeper-3]

x-settings: &settings
  CLUSTER_ID: ""
  KAFKA_NODE_ID: ""
  KAFKA_PROCESS_ROLES: ""
  KAFKA_CONTROLLER_QUORUM_VOTERS: ""
  KAFKA_CONTROLLER_LISTENER_NAMES: ""
  KAFKA_LISTENERS: INTERNAL://:9092,HOST://:9094
  KAFKA_ZOOKEEPER_CONNECT: zookeeper-1:2181,zookeeper-2:2181,zookeeper-3:2181
  KAFKA_ZOOKEEPER_CONNECTION_TIMEOUT_MS: 60000

x-zookeeper: &zookeeper
  image: belfry/kafka-zookeeper:${TAG:-dev}
  entrypoint: [/opt/kafka/bin/start-zookeeper]
  restart: unless-stopped
  logging: {driver: json-file, options: {max-size: 10m, max-file: "3"}}
  profiles: [full]
  healthcheck: {test: ["CMD", "/opt/kafka/bin/healthy", "2181"]}

x-ensemble: &ensemble
  ZOOKEEPER_SERVERS: zookeeper-1 zookeeper-2 zookeeper-3

services:
  kafka-1:
    <<: *kafka
    environment: {<<: *settings, KAFKA_BROKER_ID: 1}
  kafka-2:
    <<: *kafka
    environment: {<<: *settings, KAFKA_BROKER_ID: 2}
  kafka-3:
    <<: *kafka
    environment: {<<: *settings, KAFKA_BROKER_ID: 3}

  zookeeper-1:
    <<: *zookeeper
    hostname: zookeeper-1
    environment: {<<: *ensemble, ZOOKEEPER_ID: 1}
    volumes: [zookeeper-1:/var/lib/kafka]
  zookeeper-2:
    <<: *zookeeper
    hostname: zookeeper-2
    environment: {<<: *ensemble, ZOOKEEPER_ID: 2}
    volumes: [zookeeper-2:/var/lib/kafka]
  zookeeper-3:
    <<: *zookeeper
    hostname: zookeeper-3
    environment: {<<: *ensemble, ZOOKEEPER_ID: 3}
    volumes: [zookeeper-3:/var/lib/kafka]

  prometheus:
    volumes: ["./zookeeper/targets.yml:/etc/prometheus/targets/zookeeper.yml:ro,z"]

volumes:
  zookeeper-1:
  zookeeper-2:
  zookeeper-3:
