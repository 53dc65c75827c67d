// Package standby reads why a Kafka is passive, so that no job runs on it: its jobs have moved to another Kafka, or it holds
// a mirror's copy of one. Package diagnosis judges the result, and package recovery changes it.
package standby
