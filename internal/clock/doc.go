// Package clock has the ways in which shells sleep, the time for which the machine was suspended, and the clock by
// which shells delete old data. It imports nothing of Belfry.
package clock
