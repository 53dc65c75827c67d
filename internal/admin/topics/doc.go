// Package topics lists Belfry's topics with their sizes, and with the number of runs that wait on each queue.
//
// It also reads why a Kafka is passive, so that no job runs on it: its jobs have moved to another Kafka, or it holds
// a mirror's copy of one. Package diagnosis judges that, and package recovery changes it.
package topics
