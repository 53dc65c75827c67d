// Package clock has the ways in which shells sleep. It imports nothing of Belfry.
package clock
