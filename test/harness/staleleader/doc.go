// Package staleleader makes a fake Kafka answer like a broker that was cut off, lacks the newest
// records, and still takes itself for the leader.
package staleleader
