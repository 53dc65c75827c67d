// Package join checks, on a host, that its worker may use its join file. The other side, in belfry up, is package hosts.
//
//	name.go     ClaimFile refuses a file that another worker is using
//	machine.go  notices that the machine is a clone of the one that the file belongs to
//	refusal.go  explains Kafka's refusal of a file
//	watcher.go  Watcher stops the worker when its file is revoked, or the topics are replaced
package join
