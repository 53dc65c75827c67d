// Package drivers is the table of the executors that bring libraries of their own. Only
// cmd/belfry and tests import it, so that cmd/belfry-scheduler stays small.
package drivers
