package admin

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// StateWords returns the words by which commands, the API and the pages select runs.
func StateWords() []string {
	return []string{
		"unfinished", "unstarted", "queued", "claimed", "started", "running", "waiting",
		"succeeded", "cancelled", "skipped", "failed", "dead", "timed_out", "lost",
	}
}

// statesOf returns the states that one of StateWords selects. A run has the state
// failed, timed_out or lost only until its shard has decided between waiting and dead.
func statesOf(word string) []run.State {
	switch word {
	case "unfinished":
		return []run.State{run.StateQueued, run.StateClaimed, run.StateStarted, run.StateWaiting}
	case "unstarted":
		return []run.State{run.StateQueued, run.StateClaimed, run.StateWaiting}
	case "running":
		return []run.State{run.StateStarted}
	case "failed":
		return []run.State{run.StateFailed, run.StateTimedOut, run.StateLost, run.StateDead}
	}
	return []run.State{run.State(word)}
}

// ParseStates returns the states that the words select, each once. The error about an
// unknown word lists all words.
func ParseStates(words ...string) ([]run.State, error) {
	var states []run.State
	for _, word := range words {
		if !slices.Contains(StateWords(), word) {
			return nil, fmt.Errorf("there is no state %.60q; the states are %s", word, strings.Join(StateWords(), ", "))
		}
		states = append(states, statesOf(word)...)
	}
	slices.Sort(states)
	return slices.Compact(states), nil
}
