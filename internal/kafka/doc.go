// Package kafka connects to Kafka. It has what all of Belfry's clients share: their
// settings, TLS and SASL, waiting for a broker, checking its features, and classifying errors.
//
// The packages below it do the rest:
//
//	metadata    which topics exist, and who leads their partitions
//	fetch       offsets, and reading topics
//	txn         transactions
//	heartbeat   sending and reading heartbeats
//	topicadmin  creating, resizing and checking Belfry's topics
//	acl         rights and users
//	broker      the embedded broker
//
// They must never import the packages of schedulers, workers or servers.
//
// # What you might not expect
//
//   - All connections of a process share one credential (CredentialCache). A failed login is no missing
//     right: only Denied says that.
//   - One client of a member looks for new leaders and partitions for all others (metadataWatch), and
//     they share one backoff for brokers that are slow to accept connections (DialLimiter). Heartbeats,
//     events and output keep separate connections, because a broker answers the requests of a
//     connection in order.
package kafka
