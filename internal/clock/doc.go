// Package clock has the ways in which shells sleep, and the clock by which they delete old data. It imports nothing of Belfry.
package clock
