// Package process sets up what every role needs before it can start: the connection to Kafka, the topics, the metrics
// address and the health checks. It also writes what a process reports about itself. It starts no role.
//
//	options.go  the settings that all roles have
//	process.go  StartParts and Open, with which each role begins
//	await.go    waits for a broker
//	topics.go   creates and checks the topics
//	passive.go  waits while Kafka is on standby
//	reports.go  tells belfry status what is wrong with a process that sends no heartbeats
//	expiry.go   finds the certificates that expire soon
//	announce.go tells other commands on this machine where a file of the process is
package process
