package model

import (
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// states are stored as their index, counted from 1. Only append to this list.
func states() []run.State {
	return []run.State{
		run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateSucceeded, run.StateFailed,
		run.StateTimedOut, run.StateCancelled, run.StateLost, run.StateSkipped, run.StateDead,
	}
}

// StateColumn returns a state as stored in the file: its number, or the word if
// it has none.
func StateColumn(s run.State) any {
	if i := slices.Index(states(), s); i >= 0 {
		return int64(i + 1)
	}
	return string(s)
}

// StateOf is the inverse of StateColumn.
func StateOf(column any) run.State {
	switch v := column.(type) {
	case int64:
		if all := states(); v >= 1 && int(v) <= len(all) {
			return all[v-1]
		}
	case string:
		return run.State(v)
	case []byte:
		return run.State(v)
	}
	return ""
}

// Class is the category in which a state is counted.
type Class int

// The classes.
const (
	ClassOther Class = iota // unfinished or cancelled
	ClassSucceeded
	ClassFailed
	ClassSkipped
)

// ClassOf returns the class of a state.
func ClassOf(s run.State) Class {
	switch s {
	case run.StateSucceeded:
		return ClassSucceeded
	case run.StateDead, run.StateFailed, run.StateTimedOut, run.StateLost:
		return ClassFailed
	case run.StateSkipped:
		return ClassSkipped
	case run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting, run.StateCancelled:
	}
	return ClassOther
}

// Quarter divides the offsets of all time zones.
const Quarter = 15 * time.Minute

// Tally counts due times by result.
type Tally [ClassSkipped + 1]int64
