// Package clients reads the messages of jobs from `belfry up` with librdkafka, kafka-python and
// KafkaJS, as they are installed. The programs are the examples of docs/kafka-messages.md.
//
// BELFRY_TEST_CLIENTS names the folder into which `make test-clients` installs the last two.
package clients
