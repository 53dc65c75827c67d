// Package hosts lets other machines run the jobs of a belfry up. A host is such a machine, whose worker connects with a join file.
// belfry host add and its siblings only write records to the topic access, and this package makes them take effect.
// The host's own side is package join.
//
//	hosts.go     Serve follows the records, and applies each change
//	listener.go  opens the address to which hosts connect
//	users.go     gives each join file a user in the embedded broker
//	reserve.go   keeps the workers of belfry up out of the clusters that have hosts
package hosts
