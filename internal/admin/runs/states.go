package runs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// StateWords returns the words by which commands, the API and the pages select runs.
func StateWords() []string {
	return []string{
		"unfinished", "unstarted", "queued", "claimed", "started", "running", "waiting",
		"succeeded", "cancelled", "skipped", "failed", "dead", "timed_out", "lost",
	}
}

// statesOf returns the exact states of runs that one of StateWords stands for, such as four for "failed".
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

// ParseStates turns the words of a filter, such as "failed" or "running", into the exact states
// of runs, each once. The error about an unknown word lists all words.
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

// A run has the state timed_out or lost only for the moment until its shard has decided between waiting and
// dead. So as filters, these states also select the dead runs whose last attempt has ended in that way.

// SelectsByAttempt reports whether a filter has the state timed_out or lost, but not dead. It then
// selects those dead runs whose last attempt has ended in that way, and no others.
func SelectsByAttempt(states []run.State) bool {
	hasEnding := slices.Contains(states, run.StateTimedOut) || slices.Contains(states, run.StateLost)
	return hasEnding && !slices.Contains(states, run.StateDead)
}

// SelectedByAttempt reports whether r is a dead run whose last attempt has timed out or was lost,
// and the filter's states ask for that ending but not for all dead runs. It may be the part of a
// run on one host, because the whole run has no attempts.
func SelectedByAttempt(states []run.State, r *ledger.Run) bool {
	last, _ := r.Last()
	hasEnding := last.State == run.StateTimedOut || last.State == run.StateLost
	return r.State == run.StateDead && hasEnding && SelectsByAttempt(states) && slices.Contains(states, last.State)
}

// CandidateStates returns the states in which a reader must look for the runs of a filter with the given states.
// It adds dead for timed_out and lost, because that is the state in which such runs end.
func CandidateStates(states []run.State) []run.State {
	if SelectsByAttempt(states) {
		return append(slices.Clone(states), run.StateDead)
	}
	return states
}
