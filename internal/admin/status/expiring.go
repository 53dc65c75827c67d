package status

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Expiring is what ends soon or has ended, and then stops work.
type Expiring struct {
	Warnings []expiry.Warning    `json:"warnings" doc:"The first 8 of each kind, the earliest first. Only admins see tokens."`
	Totals   map[expiry.Kind]int `json:"totals" doc:"The number of warnings of each kind."`
}

// ToPrint returns the warnings that a command or page lists, and how many more there are. It
// leaves out those about join files, which the status has as problems.
func (e *Expiring) ToPrint() (warnings []expiry.Warning, more int) {
	for _, w := range e.Warnings {
		if w.Kind != expiry.JoinFile {
			warnings = append(warnings, w)
		}
	}
	for kind, n := range e.Totals {
		if kind != expiry.JoinFile {
			more += n
		}
	}
	return warnings, more - len(warnings)
}

// AccessEnds is what the access topic contributes to an expiry.List.
type AccessEnds struct {
	Tokens, JoinFiles []expiry.Warning
	Servers           []expiry.Report
}

// ReadAccessEnds reads from the access topic when tokens, join files and the certificates of servers
// expire. It ignores errors, because hosts.Check reports a topic that cannot be read.
func ReadAccessEnds(ctx context.Context, t *scan.Topics) (ends AccessEnds) {
	var wg sync.WaitGroup
	wg.Go(func() {
		all, _ := tokens.Read(ctx, t)
		ends.Tokens = tokens.ExpiryWarnings(all, t.CurrentTime())
	})
	wg.Go(func() {
		registry, _ := hosts.Read(ctx, t)
		ends.JoinFiles = hosts.ExpiryWarnings(&registry, t.CurrentTime())
	})
	reports := map[string]expiry.Report{}
	_ = t.ReadAll(ctx, t.Names.Access(), nil, func(record *kgo.Record) error {
		if server, ok := strings.CutPrefix(string(record.Key), expiry.ReportKeyPrefix); ok {
			var r expiry.Report
			_ = topic.Unmarshal(record.Value, &r) // a tombstone has no ends
			reports[server] = r
		}
		return nil
	})
	wg.Wait()
	ends.Servers = slices.Collect(maps.Values(reports))
	return ends
}

// CachedAccessEnds returns a function with which a server gets the result of ReadAccessEnds for
// each status, without asking Kafka more than once in five seconds.
func CachedAccessEnds(t *scan.Topics) func(context.Context) AccessEnds {
	return scan.Cached(scan.StatusReuse, func(ctx context.Context) AccessEnds {
		return ReadAccessEnds(ctx, t)
	})
}

// ExpiringOf returns the warnings about all that expires soon. list already has the ends of jobs, and gets those of
// tokens, join files, servers and members. A caller with a scope only gets those of jobs.
func ExpiringOf(list *expiry.List, facts *diagnosis.Facts, access AccessEnds) (e Expiring) {
	list.AddFollowers(facts.Graph)
	if !facts.Limited {
		list.Add(access.Tokens...)
		list.Add(access.JoinFiles...)
		for _, report := range access.Servers {
			list.AddReport(report)
		}
		for i := range facts.Members.Members {
			if m := &facts.Members.Members[i]; m.Status == member.StatusLive {
				list.AddSettings(expiry.Process{Role: string(m.Role), Name: m.ID, Cluster: m.Cluster}, m.Expiring)
			}
		}
	}
	e.Warnings, e.Totals = list.Warnings()
	return e
}
