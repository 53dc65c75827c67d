package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// deadBody is the list of dead letters.
type deadBody struct {
	Job, Cluster, Reason, TimerKey string
	All                            bool // also those that were requeued or discarded
	List                           listing
	Rows                           []deadRow
	Total                          int
	More                           bool // there are more than Total
	Choices                        []choice
	Clusters, Reasons              picker
	Unreadable                     history.UnreadablePage
	Latest                         []unreadableRow
}

// deadRow is a dead letter.
type deadRow struct {
	Run      run.ID // empty of a record that could not be read
	Name     string // for forms
	TimerKey string
	Job      string
	Cluster  string
	At       moment
	Due      moment
	Why      string
	Action   string // empty for a plain command
	Params   string
	Cause    string // the line of output that says why
	Place    string // of a record
	Waits    bool
	Fate     string // such as "requeued" or "discarded"
}

// unreadableRow is a record that could not be read.
type unreadableRow struct {
	Place, Why string
	At         moment
}

func (s *Site) dead(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	f := deadFilterOf(r.URL.Query())
	b := deadBody{Job: f.Job, Cluster: f.Cluster, Reason: f.Reason, TimerKey: f.TimerKey, All: !f.Waiting, List: listingOf(r, "-failed")}
	b.Choices = b.List.choices("all", option{"", "open"}, option{"1", "all"})
	err := s.listDead(ctx, rd, &b, f)
	if err == nil {
		err = s.addDeadFilters(ctx, &b)
	}
	if err != nil {
		return frame{}, err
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

func (s *Site) listDead(ctx context.Context, rd reader, b *deadBody, f admin.DeadFilter) error {
	if b.List.reordered() {
		f.Limit = sortedRows
	}
	page, err := s.o.Reader.DeadLetters(ctx, f)
	if err != nil {
		return fmt.Errorf("reading the dead letters: %w", err)
	}
	b.Total, b.More = page.Total, page.Total >= admin.MaxTotal
	for i := range page.Letters {
		b.Rows = append(b.Rows, deadRowOf(&page.Letters[i], rd.clock))
	}
	if !b.List.reordered() {
		b.List.continues(page.Next)
		return nil
	}
	b.List.onlyLatest(len(b.Rows), "dead letter", page.Next)
	b.Rows, err = sortPage(&b.List, b.Rows, orders[deadRow]{
		"job":    func(x, y deadRow) int { return strings.Compare(x.Job, y.Job) },
		"failed": func(x, y deadRow) int { return x.At.At.Compare(y.At.At) },
		"due":    func(x, y deadRow) int { return x.Due.At.Compare(y.Due.At) },
		"reason": func(x, y deadRow) int { return strings.Compare(x.Why, y.Why) },
	})
	return err
}

// addDeadFilters offers the clusters and reasons of the latest letters.
func (s *Site) addDeadFilters(ctx context.Context, b *deadBody) error {
	page, err := s.o.Reader.DeadLetters(ctx, admin.DeadFilter{Waiting: !b.All, Page: admin.Page{Limit: sortedRows}})
	if err != nil {
		return fmt.Errorf("reading the dead letters: %w", err)
	}
	ahead, err := s.forecast(ctx)
	if err != nil {
		return err
	}
	clusters, reasons := slices.Clone(ahead.clusters), []string{}
	for i := range page.Letters {
		reason, _, _ := strings.Cut(page.Letters[i].Reason, ": ")
		clusters, reasons = append(clusters, page.Letters[i].Cluster), append(reasons, reason)
	}
	b.Clusters, b.Reasons = pickerOf("Cluster", "cluster", b.Cluster, clusters), pickerOf("Reason", "reason", b.Reason, reasons)
	for i, o := range b.Reasons.Options {
		b.Reasons.Options[i].Word = run.Words(o.Value)
	}
	return nil
}

func recordPosition(topic string, partition int32, offset int64) string {
	return fmt.Sprintf("%s, partition %d, offset %d", topic, partition, offset)
}

func deadRowOf(l *admin.DeadLetter, c clock) deadRow {
	row := deadRow{Name: l.Name(), TimerKey: l.TimerKey(), Job: l.Job, Cluster: l.Cluster, At: c.moment(l.At), Why: deadWhy(l), Cause: l.Outcome.Cause(), Waits: l.Open()}
	switch {
	case l.Run != nil:
		row.Run, row.Due = l.Run.ID, c.moment(l.Run.Due)
		row.Action, row.Params = admin.ActionText(&l.Run.Action), admin.PairsText(l.Run.ParamValues)
	case l.Timer != nil:
		row.Action, row.Due, row.Params = string(l.Timer.Type), c.moment(l.Timer.At), admin.PairsText(l.Timer.Params)
	default:
		row.Place = recordPosition(l.Topic, l.Partition, l.Offset)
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
