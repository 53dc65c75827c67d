// Package reporting encodes a worker's events and dead letters, and writes events until Kafka has acknowledged
// them. It must not import the parts that call it, and reaches the loop only through the inbox.
package reporting
