package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// deadBody is the list of dead letters.
type deadBody struct {
	Job, Cluster, Reason string
	All                  bool // also those that were requeued or discarded
	Rows                 []deadRow
	Total                int
	Next                 string
	Choices              []choice
	Unreadable           history.UnreadablePage
	Latest               []unreadableRow
}

// deadRow is a dead letter.
type deadRow struct {
	Run     run.ID // empty of a record that could not be read
	Job     string
	Cluster string
	At      moment
	Due     moment
	Why     string
	Action  string // empty for a plain command
	Params  string
	Cause   string // the line of output that says why
	Place   string // of a record
	Waits   bool
	Fate    string // such as "requeued" or "discarded"
}

// unreadableRow is a record that could not be read.
type unreadableRow struct {
	Place, Why string
	At         moment
}

func (s *Site) dead(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	v := r.URL.Query()
	f := deadFilterOf(v)
	page, err := s.o.Reader.DeadLetters(ctx, f)
	if err != nil {
		return frame{}, fmt.Errorf("reading the dead letters: %w", err)
	}
	b := deadBody{Job: f.Job, Cluster: v.Get("cluster"), Reason: f.Reason, All: !f.Waiting, Total: page.Total}
	for i := range page.Letters {
		b.Rows = append(b.Rows, deadRowOf(&page.Letters[i], rd.clock))
	}
	if page.Next != "" {
		v.Set("after", page.Next)
		b.Next = "/dead?" + v.Encode()
	}
	for _, all := range []bool{false, true} {
		one := url.Values{}
		for _, key := range []string{"job", "cluster", "reason"} {
			if v.Get(key) != "" {
				one.Set(key, v.Get(key))
			}
		}
		c := choice{Word: "waiting", On: all == b.All}
		if all {
			one.Set("all", "1")
			c.Word = "all"
		}
		c.Href = strings.TrimSuffix("/dead?"+one.Encode(), "?")
		b.Choices = append(b.Choices, c)
	}
	if rd.Who.Scope.Whole() {
		if b.Unreadable, err = s.o.History.Unreadable(ctx); err != nil {
			return frame{}, fmt.Errorf("reading what could not be read: %w", err)
		}
		for _, u := range b.Unreadable.Latest[:min(10, len(b.Unreadable.Latest))] {
			b.Latest = append(b.Latest, unreadableRow{Place: recordPosition(u.Topic, u.Partition, u.Offset), Why: u.Why, At: rd.clock.moment(u.At)})
		}
	}
	return frame{Page: "dead", Title: "Dead letters", Nav: "/dead", Live: "kind=dead", Body: b}, nil
}

func recordPosition(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s, partition %d, offset %d", topic, partition, offset)
}

func deadRowOf(l *admin.DeadLetter, c clock) deadRow {
	row := deadRow{Job: l.Job, Cluster: l.Cluster, At: c.moment(l.At), Why: deadWhy(l), Cause: l.Outcome.Cause(), Waits: l.Open()}
	if l.Run != nil {
		row.Run, row.Due = l.Run.ID, c.moment(l.Run.Due)
		row.Action, row.Params = admin.ActionText(&l.Run.Action), admin.PairsText(l.Run.ParamValues)
	} else {
		row.Place, row.Waits = recordPosition(l.Topic, l.Partition, l.Offset), false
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
func deadWhy(l *admin.DeadLetter) string {
	if l.Run == nil || l.Reason != run.ReasonAttemptsUsed {
		return run.Why(l.Reason, l.Outcome.WithoutOutput())
	}
	return run.Why("", l.Outcome.WithoutOutput())
}
