// Package embedded fits the embedded broker, which knows nothing of Belfry's topics, to belfry up. It also lets other
// commands on the same machine find a running belfry up. The broker itself is internal/kafka/broker.
//
//	broker.go   the broker's options, its readiness, and the optional part for its disk
//	sync.go     which records must survive a power cut
//	cleaner.go  which records the cleaner must keep, and which it may delete for space
//	find.go     how other commands find the broker's secret and the web interface
package embedded
