// Package clients tests Belfry with other Kafka clients, as they are installed. librdkafka, kafka-python and
// KafkaJS read the messages of jobs from `belfry up`, with the examples of docs/jobs/kafka-messages.md.
// Java's client and librdkafka set timers in their own transactions on real Kafka.
//
// BELFRY_TEST_CLIENTS names the folder into which `make suite NAME=clients` installs the packages of Python and Node.js.
package clients
