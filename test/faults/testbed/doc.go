// Package testbed is the part of the lab that chaos, failover and soak share: a real Kafka, the
// schedulers and workers of an installation on it, and the attacks on single processes.
package testbed
