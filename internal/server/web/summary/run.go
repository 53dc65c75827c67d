package summary

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Run is a run or a range of skipped due times in a list.
type Run struct {
	ID       run.ID // empty of skips
	Job      string
	Due      view.Moment
	Through  view.Moment // the last of several skipped due times
	Count    int         // how many were skipped; 0 if unknown
	Mark     view.Mark
	Why      string
	Trigger  string
	Took     string
	Started  view.Moment // only while it runs
	Late     string
	Attempts int
	Exit     string
	Worker   string
	Cluster  string
	TimerKey string
	Hosts    string // of a parent, which has no worker

	// The actions in the row's menu.
	Cancels, Requeues, Replays bool

	Duration, Lateness time.Duration // for sorting
}

// RunOf summarises a run, without its actions.
func RunOf(r *history.RunRow, c view.Clock) Run {
	row := Run{
		ID: r.ID, Job: r.Job, Due: c.Moment(r.Due), Mark: view.MarkAt(r, c.Now), Worker: r.Worker, Cluster: r.Cluster,
		Attempts: r.Attempts, Hosts: runs.HostsText(r.Hosts), Trigger: view.TriggerWords(r.Trigger), TimerKey: r.TimerKey,
	}
	if r.TimerKey != "" && r.Trigger == run.TriggerManual {
		row.Trigger = "" // nobody has requested it
	}
	if s := r.Skip; s != nil {
		row.Count, row.Why = s.Count, run.Words(s.Reason)
		if s.Through.After(s.Due) {
			row.Through = c.Moment(s.Through)
		}
		return row
	}
	if r.Duration > 0 {
		row.Duration, row.Took = r.Duration, view.Lasting(r.Duration)
	} else if r.State == run.StateStarted && r.Wait == nil && !r.StartedAt.IsZero() {
		row.Duration = max(0, c.Now.Sub(r.StartedAt))
		row.Took, row.Started = view.Lasting(row.Duration)+" so far", c.Moment(r.StartedAt)
	}
	if row.Lateness = r.Lateness; row.Mark.Tone == view.Wait {
		row.Lateness = c.Now.Sub(cmp.Or(r.NotBefore, r.Due))
	}
	if row.Lateness >= time.Second {
		row.Late = view.Lasting(row.Lateness)
	}
	if row.Exit = r.Status; r.ExitCode != nil && *r.ExitCode != 0 {
		row.Exit = strconv.Itoa(*r.ExitCode)
	}
	if view.ToneOf(r.State) != view.Good || r.HostResults != nil || r.Why != "" {
		row.Why = cmp.Or(r.Why, run.Words(r.Reason))
	}
	if r.Wait != nil && r.Wait.For != run.WaitTime {
		row.Why = r.Wait.Text
	}
	if r.Marked {
		row.Why = strings.TrimSuffix("marked as succeeded; "+row.Why, "; ")
	}
	if r.Requeued {
		row.Why = strings.TrimSuffix("requeued; "+row.Why, "; ")
	}
	if r.Orphaned {
		row.Why = strings.TrimSuffix("run of a deleted job with this name; "+row.Why, "; ")
	}
	return row
}

// Runs returns the rows of a list, with the actions that the reader may use.
func Runs(s *site.Env, runs []history.RunRow, rd site.Reader) (rows []Run) {
	for i := range runs {
		r := &runs[i]
		row := RunOf(r, rd.Clock)
		if s.Writer != nil && r.ID != "" && rd.OperatesJob(r.Job) {
			row.Cancels, row.Requeues, row.Replays = !r.RunEnded, r.State == run.StateDead && !r.Requeued, r.RunEnded && r.Version != ""
		}
		rows = append(rows, row)
	}
	return rows
}
