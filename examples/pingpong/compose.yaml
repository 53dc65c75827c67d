# Ping-pong with one broker. Run docker compose up, which builds the images, then follow README.md.

services:
  kafka:
    image: belfry/kafka:${TAG:-dev}
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: kafka}
    pull_policy: never
    hostname: kafka
    logging: &logging {driver: json-file, options: {max-size: 10m, max-file: "3"}}
    environment:
      CLUSTER_ID: UGluZ1BvbmdDb21wb3NlMQ
      KAFKA_NODE_ID: 1
      KAFKA_PROCESS_ROLES: broker,controller
      KAFKA_CONTROLLER_QUORUM_VOTERS: 1@kafka:9093
      KAFKA_CONTROLLER_LISTENER_NAMES: CONTROLLER
      KAFKA_INTER_BROKER_LISTENER_NAME: PLAINTEXT
      KAFKA_LISTENERS: PLAINTEXT://:9092,CONTROLLER://:9093
      KAFKA_ADVERTISED_LISTENERS: PLAINTEXT://kafka:9092
      KAFKA_LISTENER_SECURITY_PROTOCOL_MAP: PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT
      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR: 1
      KAFKA_TRANSACTION_STATE_LOG_MIN_ISR: 1
  microservice: # waits for Kafka by itself
    image: belfry/pingpong:${TAG:-dev}
    build: {context: ../.., dockerfile: deploy/docker/Dockerfile, target: pingpong}
    pull_policy: never
    hostname: microservice
    logging: *logging
    command: [-k, "kafka:9092"]
    read_only: true
    cap_drop: [ALL]
    security_opt: [no-new-privileges:true]
