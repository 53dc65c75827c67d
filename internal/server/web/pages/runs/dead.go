package runs

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// deadBody is the list of dead letters.
type deadBody struct {
	Job, Cluster, Reason, TimerKey string
	Label                          string
	All                            bool // also those that were requeued or discarded
	List                           listing.List
	Rows                           []summary.DeadLetter
	Total                          int
	Choices                        []listing.Choice
	Clusters, Reasons              listing.Picker
	Unreadable                     history.UnreadablePage
	Latest                         []unreadableRow
	Selects                        bool // the reader may operate some of Rows
}

// unreadableRow is a record that could not be read.
type unreadableRow struct {
	Place, Why string
	At         view.Moment
}

// DeadLetters lists the dead letters that match a filter.
func (s Pages) DeadLetters(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	f := listing.DeadFilterOf(r.URL.Query())
	b := deadBody{Job: f.Job, Cluster: f.Cluster, Reason: f.Reason, TimerKey: f.TimerKey, Label: r.URL.Query().Get("label"), All: !f.Waiting, List: listing.Of(r, "-failed")}
	b.Choices = b.List.Choices("all", listing.Option{Value: "", Word: "open"}, listing.Option{Value: "1", Word: "all"})
	var err error
	f.Job, f.JobPart, err = s.JobName(ctx, f.Job)
	if err == nil {
		err = s.listDead(ctx, rd, &b, f)
	}
	if err == nil {
		err = s.addDeadFilters(ctx, &b)
	}
	if err != nil {
		return site.Frame{}, err
	}
	b.Selects = slices.ContainsFunc(b.Rows, func(l summary.DeadLetter) bool { return rd.OperatesJob(l.Job) })
	if rd.Who.Scope.Whole() && b.Label == "" {
		if b.Unreadable, err = s.History.Unreadable(ctx); err != nil {
			return site.Frame{}, fmt.Errorf("reading what could not be read: %w", err)
		}
		for _, u := range b.Unreadable.Latest[:min(10, len(b.Unreadable.Latest))] {
			b.Latest = append(b.Latest, unreadableRow{Place: summary.RecordPosition(u.Topic, u.Partition, u.Offset), Why: u.Why, At: rd.Clock.Moment(u.At)})
		}
	}
	return site.Frame{Page: "dead", Title: "Dead letters", Nav: "/dead", Live: "kind=dead", Body: b}, nil
}

func (s Pages) listDead(ctx context.Context, rd site.Reader, b *deadBody, f dead.Filter) error {
	if b.List.Reordered() {
		f.Limit = listing.SortedRows
	}
	page, err := s.Reader.DeadLetters(ctx, f)
	if err != nil {
		return fmt.Errorf("reading the dead letters: %w", err)
	}
	b.Total = page.Total
	for i := range page.Letters {
		b.Rows = append(b.Rows, summary.DeadLetterOf(&page.Letters[i], rd.Clock))
	}
	if !b.List.Reordered() {
		b.List.Continues(page.Next)
		return nil
	}
	b.List.OnlyLatest(len(b.Rows), "dead letter", page.Next)
	b.Rows, err = listing.SortPage(&b.List, b.Rows, listing.Orders[summary.DeadLetter]{
		"job":    func(x, y summary.DeadLetter) int { return strings.Compare(x.Job, y.Job) },
		"failed": func(x, y summary.DeadLetter) int { return x.At.At.Compare(y.At.At) },
		"due":    func(x, y summary.DeadLetter) int { return x.Due.At.Compare(y.Due.At) },
		"reason": func(x, y summary.DeadLetter) int { return strings.Compare(x.Why, y.Why) },
	})
	return err
}

// addDeadFilters offers the clusters and reasons of the latest letters.
func (s Pages) addDeadFilters(ctx context.Context, b *deadBody) error {
	page, err := s.Reader.DeadLetters(ctx, dead.Filter{Waiting: !b.All, Page: paging.Page{Limit: listing.SortedRows}})
	if err != nil {
		return fmt.Errorf("reading the dead letters: %w", err)
	}
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return err
	}
	clusters, reasons := slices.Clone(ahead.Clusters), []string{}
	for i := range page.Letters {
		reason, _, _ := strings.Cut(page.Letters[i].Reason, ": ")
		clusters, reasons = append(clusters, page.Letters[i].Cluster), append(reasons, reason)
	}
	b.Clusters, b.Reasons = listing.PickerOf("Cluster", "cluster", b.Cluster, clusters), listing.PickerOf("Reason", "reason", b.Reason, reasons)
	for i, o := range b.Reasons.Options {
		b.Reasons.Options[i].Word = run.Words(o.Value)
	}
	return nil
}
