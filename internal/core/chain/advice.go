package chain

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/advice"
)

func repairOf(name string) Spec { return Spec{Kind: Repair, Jobs: []string{name}} }

// backfillOf returns a backfill from the first to the last of some due times.
func backfillOf(name string, due []time.Time) Spec {
	return Spec{Kind: Backfill, Jobs: []string{name}, From: due[0], To: due[len(due)-1]}
}

// Command returns what a user types to ask for s.
func (s Spec) Command() string {
	words := append([]string{"belfry", string(s.Kind)}, s.Jobs...)
	if s.Kind == Backfill {
		words = append(words, "--from", s.From.Format(time.RFC3339Nano), "--to", s.To.Format(time.RFC3339Nano))
	}
	if s.OnlyMissed {
		words = append(words, "--only-missed")
	}
	if s.Kind == Repair && !s.From.IsZero() {
		words = append(words, "--since", s.From.UTC().Format(time.RFC3339Nano))
	}
	if s.IncludeUnknown {
		words = append(words, "--include-unknown")
	}
	if s.CurrentSchedule {
		words = append(words, "--current-schedule")
	}
	if s.IncludeMissed {
		words = append(words, "--include-missed")
	}
	if s.ExcludePaused {
		words = append(words, "--exclude-paused")
	}
	if s.Downstream {
		words = append(words, "--downstream")
	}
	return strings.Join(words, " ")
}

// advise returns the end of a warning, with the command for s and what it does. It plans s first, and
// returns no text unless that runs the due time of the job.
func (p *planner) advise(s Spec, name string, due time.Time, does string) advice.Advice {
	if p.read != nil { // nobody reads the warnings of a trial
		return advice.Advice{}
	}
	command := s.Command()
	if _, tried := p.trials[command]; !tried {
		p.trials[command] = p.try(s)
	}
	if !p.trials[command][name][due] {
		return advice.Advice{}
	}
	return advice.Format(`; "%s" %s`, s, does)
}

// try returns the due times that s would run, by job, or nil if it would be refused.
func (p *planner) try(s Spec) map[string]dueSet {
	if len(s.Jobs) == 0 || slices.ContainsFunc(s.Jobs, func(name string) bool { return p.Graph.Job(name) == nil }) {
		return nil
	}
	facts := *p.Facts
	facts.examined = 0
	trial := newPlanner(&facts, s)
	trial.read = p.Reads(p.Facts)
	if _, err := trial.plan(); err != nil {
		return nil
	}
	return trial.planned
}

// unread reports whether a due time lies outside of the facts, which a trial shares with another plan.
func (p *planner) unread(name string, due time.Time) bool {
	return p.read != nil && !p.read[name].Contains(due)
}
