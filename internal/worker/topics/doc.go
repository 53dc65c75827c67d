// Package topics knows the partition counts of the topics for which a worker chooses partitions. It imports no
// other package of the worker.
package topics
