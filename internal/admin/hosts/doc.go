// Package hosts lets machines join an installation as workers, and removes them.
//
// Adding a host writes its record to the access topic, and returns a join file with its credential. On a Kafka, it also
// makes a user with the rights of a worker. "belfry up" follows the records, and makes those users itself.
package hosts
