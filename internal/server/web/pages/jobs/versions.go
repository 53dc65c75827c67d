package jobs

import (
	"context"
	"encoding/json/v2"
	"fmt"
	"net/url"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// diffOf compares a version with the one before it. A version that was restored occurs more than once,
// so applied says which is meant. Without that, it is the newest.
func diffOf(definitions []history.Definition, version, applied string) []view.DiffLine {
	for i, d := range definitions {
		otherTime := applied != "" && applied != appliedText(&d)
		if d.Version != version || d.Removed || otherTime {
			continue
		}
		before := ""
		if older := lastDefinition(definitions[i+1:]); older.Version != "" {
			before = jobfile.YAML(older.Job.Job)
		}
		return view.Diff(before, jobfile.YAML(d.Job.Job))
	}
	return nil
}

func appliedText(d *history.Definition) string { return d.AppliedAt.UTC().Format(time.RFC3339Nano) }

// fileEdit is an edit in the browser of a job that comes from a file.
type fileEdit struct {
	By string
	At view.Moment
}

// searchedAudit is the number of a job's latest audit entries in which fileEditOf looks.
const searchedAudit = 100

// fileEditOf returns the edit that made the current definition of a job from a file, or nil if
// there was none. The job's page warns that the file will overwrite it.
func (s Pages) fileEditOf(ctx context.Context, rd site.Reader, current *topic.Job) (*fileEdit, error) {
	if current.Job.Source == "" {
		return nil, nil
	}
	page, err := s.Reader.Audit(ctx, auditlog.Filter{Job: current.Job.Name, Since: current.AppliedAt, Page: paging.Page{Limit: searchedAudit}})
	if err != nil {
		return nil, fmt.Errorf("reading who changed %s: %w", current.Job.Name, err)
	}
	for _, e := range page.Entries { // newest first
		var r audit.Record
		if json.Unmarshal(e.Record, &r) != nil || r.Action != audit.JobPut {
			continue
		}
		if r.Via == access.Web {
			return &fileEdit{By: r.By, At: rd.Clock.Moment(r.At)}, nil
		}
		break
	}
	return nil, nil
}

// versionRow is one version of a job's definition.
type versionRow struct {
	Version string
	At      view.Moment
	By      string
	Removed bool
	Current bool
	Compare string // the address of its difference from the one before
}

// lastDefinition returns the newest definition that is not a removal.
func lastDefinition(all []history.Definition) history.Definition {
	for _, d := range all {
		if !d.Removed {
			return d
		}
	}
	return history.Definition{}
}

func versionRows(definitions []history.Definition, c view.Clock) []versionRow {
	var rows []versionRow
	for i, d := range definitions {
		v := versionRow{Version: d.Version, At: c.Moment(d.AppliedAt), By: d.AppliedBy, Removed: d.Removed, Current: i == 0 && !d.Removed}
		if !d.Removed && i < len(definitions)-1 {
			v.Compare = view.Address("", url.Values{"version": {d.Version}, "applied": {appliedText(&d)}})
		}
		rows = append(rows, v)
	}
	return rows
}
