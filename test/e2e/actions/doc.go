// Package actions tests with whole processes that each due time gives one Kafka message, and
// that no attempt calls a service twice, while processes are killed and frozen.
//
// The test on the embedded broker is part of `make test-long`. That on three real brokers takes
// three minutes and needs BELFRY_TEST_ACTIONS, which `make test-actions` sets.
package actions
