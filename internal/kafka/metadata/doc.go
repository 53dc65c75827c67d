// Package metadata asks Kafka which topics exist and who leads their partitions.
//
// Each broker answers from its own copy of the metadata, and that can be wrong for a long time:
//
//   - A broker that has lost its controller does not learn that others have taken over its
//     partitions. It goes on answering as their leader, without an error.
//   - A broker that has just started may know no topic (KAFKA-15161).
//
// So this package believes no single broker. It assumes that a majority of them is right.
//
// It must never import package kafka, which uses it to keep its clients up to date.
package metadata
