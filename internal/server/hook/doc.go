// Package hook turns incoming webhooks into timers that are due at once. The ID of a delivery is both the
// timer's key and the ID of its request, so the shard runs a repeated delivery once. The package stores
// nothing, and must not import Kafka's client.
package hook
