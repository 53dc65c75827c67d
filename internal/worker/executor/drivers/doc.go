// Package drivers is the table of all executors. Only
// cmd/belfry and tests import it, so that cmd/belfry-scheduler stays small.
package drivers
