// Package metadata asks Kafka which topics exist and who leads their partitions. It must never
// import package kafka, which uses it to keep its clients up to date.
package metadata
