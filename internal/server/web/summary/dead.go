package summary

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// DeadLetter is a dead letter.
type DeadLetter struct {
	Run      run.ID // empty of a record that could not be read
	Name     string // for forms
	TimerKey string
	Job      string
	Subject  string // what a letter without a Job is about
	Cluster  string
	At       view.Moment
	Due      view.Moment
	Why      string
	Action   string // empty for a plain command
	Params   string
	Cause    string // the line of output that says why
	Place    string // of a record
	Waits    bool
	Fate     string // such as "requeued" or "discarded"
}

// RecordPosition says where a record is in Kafka.
func RecordPosition(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s, partition %d, offset %d", topic, partition, offset)
}

// DeadLetterOf summarises a dead letter.
func DeadLetterOf(l *dead.Letter, c view.Clock) DeadLetter {
	row := DeadLetter{Name: l.Name(), TimerKey: l.TimerKey(), Job: l.Job, Cluster: l.Cluster, At: c.Moment(l.At), Why: deadWhy(l), Cause: l.Outcome.Cause(), Waits: l.Open()}
	switch {
	case l.Run != nil:
		row.Run, row.Due = l.Run.ID, c.Moment(l.Run.Due)
		row.Action, row.Params = jobs.ActionText(&l.Run.Action), phrase.Pairs(l.Run.ParamValues)
	case l.Timer != nil:
		row.Action, row.Due, row.Params = string(l.Timer.Type), c.Moment(l.Timer.At), phrase.Pairs(l.Timer.Params)
	case strings.HasPrefix(l.Reason, run.ReasonUndelivered):
		row.Subject = "an undelivered notice"
		if len(l.Key) > 0 {
			row.Subject += " about " + string(l.Key)
		}
	case l.Topic == "": // the key names a job that was stopped or lost
		row.Subject = cmp.Or(string(l.Key), "a failure without a run")
	default:
		row.Subject, row.Place = "an unreadable record", RecordPosition(l.Topic, l.Partition, l.Offset)
	}
	switch {
	case l.Requeued:
		row.Fate = "requeued"
	case l.Discarded:
		row.Fate = "discarded"
	case l.Marked:
		row.Fate = "marked as succeeded"
	}
	return row
}

// deadWhy explains a dead letter briefly. The cause has a column of its own.
func deadWhy(l *dead.Letter) string {
	if l.Run == nil || l.Reason != run.ReasonAttemptsUsed {
		return run.Why(l.Reason, l.Outcome.WithoutOutput())
	}
	return run.Why("", l.Outcome.WithoutOutput())
}
