// Package heartbeats says what a worker's heartbeats contain, and records which of them Kafka has
// acknowledged. Package kafka/heartbeat sends them. It must not import loop, control, claiming or running.
package heartbeats
