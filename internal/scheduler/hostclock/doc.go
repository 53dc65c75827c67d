// Package hostclock tells the shards of a scheduler what time it is, and makes them wait while that is in doubt.
// It reads this host's clocks, and leaves the rules to core/wallclock. It imports no other part of the scheduler.
package hostclock
