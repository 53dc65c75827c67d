// Package settings reads belfry.yaml, decides whether that file can be trusted, and turns the
// connection flags into the options of a Kafka client.
package settings
