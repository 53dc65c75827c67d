// Package scan is the connection to an installation's topics, and the ways to read them that all nouns share. It knows no
// noun.
//
// A read goes from offset 0, or from the offset of an instant, up to the end that the topic has when the read begins. It
// joins no consumer group. Its errors wrap Kafka's, so kafka.Classify recognises them.
//
//	topics.go    Topics, and its reads of any topic
//	events.go    reads of the events topic, which only decode what is wanted
//	batch.go     lets the requests of one command share their reads
//	budget.go    limits how many long reads a server runs at a time
//	advisory.go  gives up on a read that only serves a warning
//	cached.go    reuses an answer
//
// The caller's context ends every read. A read waits up to 3 s for open transactions, and gives up after 30 s without any
// answer (package kafka). One about a single job only reads the partition of its shard.
package scan
