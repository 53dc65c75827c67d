// Package kafkatest has the helpers that the tests of internal/kafka and its packages share.
package kafkatest
