package timers

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// The limits of requests about timers.
const (
	MaxBatch = 1000
	MaxList  = 1000
)

// Accepted is the result of a request that is stored, but that no scheduler has answered in time.
const Accepted timer.Result = "accepted"

// Result says what a request has done.
type Result struct {
	Key    string       `json:"key"`
	Result timer.Result `json:"result" enum:"set,replaced,cancelled,too_late,repeated,not_found,full,invalid,accepted" doc:"What the request has done. An accepted one is stored and will be applied, but no scheduler has answered yet."`
	Why    string       `json:"why,omitempty" doc:"Explains the results full and invalid."`
	State  timer.State  `json:"state,omitempty" enum:"pending,fired,cancelled" doc:"The current state of the timer."`
	At     time.Time    `json:"at,omitzero"`
	Run    run.ID       `json:"run,omitempty" doc:"The run of a timer that has fired."`
	Paused bool         `json:"paused,omitzero" doc:"The job is paused, so its timers wait."`
	Held   []string     `json:"held,omitempty" doc:"The holds of the job, for which its timers wait."`

	Warning string `json:"warning,omitempty" doc:"Set if the ID of the request was used for a different one, or if the Kafka is passive."`
}

// Err returns an error if a request about a timer of the named job has not done what it asked
// for, as when the timer has already fired. Otherwise it returns nil.
func (r *Result) Err(name string) error {
	switch {
	case r.Result == timer.NotFound:
		return &NotFoundError{name, r.Key}
	case r.Result == timer.TooLate:
		return fmt.Errorf("too late: the timer %q has fired as run %s", r.Key, r.Run)
	case r.Result == timer.Invalid:
		return &change.InvalidError{Problems: job.Problems{{Message: r.Why}}}
	case r.Why != "":
		return errors.New(r.Why)
	}
	return nil
}

// Timer is what a job knows of a key.
type Timer struct {
	Job    string            `json:"job"`
	Key    string            `json:"key"`
	State  timer.State       `json:"state" enum:"pending,fired,cancelled"`
	At     time.Time         `json:"at"`
	Params map[string]string `json:"params,omitempty" doc:"The parameters of a pending timer, without the defaults."`
	Run    run.ID            `json:"run,omitempty"`
	Story  []Change          `json:"story" doc:"The latest ten changes, oldest first."`
}

// Change is a step in the story of a timer.
type Change struct {
	Result timer.Result `json:"result" enum:"set,replaced,cancelled,fired,too_late"`
	Time   time.Time    `json:"time" doc:"When it happened."`
	At     time.Time    `json:"at" doc:"The time for which the timer was set then."`
	Run    run.ID       `json:"run,omitempty"`
}

// Text describes one step in the story of a timer, as in "set, to fire at 12:00". format
// writes the time. The caller adds the run, if there is one.
func (c Change) Text(format func(time.Time) string) string {
	if c.Result == timer.TooLate {
		return "a cancel came too late"
	}
	if c.Result == timer.Set && c.Run != "" {
		return "requeued, to fire when the job has room"
	}
	if c.Result == timer.Set || c.Result == timer.Replaced {
		return fmt.Sprintf("%s, to fire at %s", c.Result, format(c.At))
	}
	return string(c.Result)
}

// Filter selects timers of a job. Empty fields select all.
type Filter struct {
	Job, Key, Prefix string
	State            timer.State
	After            string // the Next of the page before
	Limit            int    // from 1 to MaxList
	// Visible, unless it is nil, says whether the reader may see what happened to a job at a time. Only a server sets it.
	Visible func(job string, at time.Time) bool
	// Where, unless it is nil, selects by what a shard stores of a timer. Only a server sets it.
	Where func(*timer.Timer) bool
}

// Match reports whether a stored timer has the state that the filter asks for, and may be shown. The caller has checked its
// key. Like a run, a timer is visible if it is still to come, or has ended while its job was in the reader's scope.
func (f *Filter) Match(t *timer.Timer) bool {
	if f.Where != nil && !f.Where(t) {
		return false
	}
	state := t.State()
	return state != "" && (f.State == "" || f.State == state) && (state == timer.StatePending || f.visible(t.EndedAt()))
}

// visible reports whether the reader may see what happened to the job at a time. A
// job may have been outside of the reader's scope then.
func (f *Filter) visible(at time.Time) bool { return f.Visible == nil || f.Visible(f.Job, at) }

// Show converts a stored timer into the one that is shown, without the steps of its story that the reader may not see.
func (f *Filter) Show(t *timer.Timer) Timer {
	shown := Timer{Job: f.Job, Key: t.Key, State: t.State(), At: t.Last().At, Params: t.Params, Run: t.Last().Run}
	for _, c := range t.Story {
		if f.visible(c.Time) {
			shown.Story = append(shown.Story, Change{c.Result, c.Time, c.At, c.Run})
		}
	}
	return shown
}

// List is a page of timers, the earliest first.
type List struct {
	Timers []Timer `json:"timers"`
	Total  int     `json:"total" doc:"The number of timers on all pages."`
	Next   string  `json:"next,omitempty" doc:"Pass it as after to get the next page."`
}

// NotFoundError says that a job knows no timer with a key.
type NotFoundError struct{ Job, Key string }

// Error implements error.
func (e *NotFoundError) Error() string {
	return fmt.Sprintf("%s has no timer %q. Timers are forgotten a day after they fire or are cancelled", e.Job, e.Key)
}

// Find returns the timer of a job that has a key, or a *NotFoundError.
func Find(ctx context.Context, from Reader, name, key string) (Timer, error) {
	list, err := from.Timers(ctx, Filter{Job: name, Key: key, Limit: 1})
	switch {
	case err != nil:
		return Timer{}, err
	case len(list.Timers) == 0 || key == "":
		return Timer{}, &NotFoundError{name, key}
	}
	return list.Timers[0], nil
}

// LostText returns the warning that n pending timers are deleted with their
// job, with the command that moves them to another job.
func LostText(name string, n int) string {
	return fmt.Sprintf(`%s %s deleted with the job, and will not fire. To move such timers to another job, run "belfry dead requeue %s --to JOB"`,
		phrase.Count(n, "pending timer"), phrase.IsOrAre(n), name)
}

// CancelDue cancels the timers of a job that were due at now and have not fired, a thousand at a time, and
// returns their number. That clears a backlog, and leaves future timers alone.
func CancelDue(ctx context.Context, from Reader, to Changer, name string, now time.Time) (cancelled int, err error) {
	filter := Filter{Job: name, State: timer.StatePending, Limit: MaxBatch}
	for {
		list, err := from.Timers(ctx, filter)
		var cancels []run.TimerRequest
		for _, t := range list.Timers {
			if !t.At.After(now) {
				cancels = append(cancels, run.TimerRequest{Job: name, Type: run.TimerCancel, Key: t.Key})
			}
		}
		if err != nil || len(cancels) == 0 { // the list is sorted by time
			return cancelled, err
		}
		results, err := to.ChangeTimers(ctx, name, cancels)
		for _, r := range results {
			if r.Result == timer.Cancelled || r.Result == Accepted {
				cancelled++
			}
		}
		if err != nil || list.Next == "" {
			return cancelled, err
		}
		filter.After = list.Next
	}
}
