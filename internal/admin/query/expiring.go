package query

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// AccessEnds returns what the access topic says about expiry. If that cannot be read, CheckHosts reports it.
func (t *Topics) AccessEnds(ctx context.Context) (ends admin.AccessEnds) {
	var wg sync.WaitGroup
	wg.Go(func() {
		tokens, _ := t.Tokens(ctx)
		ends.Tokens = admin.TokenWarnings(tokens, t.now())
	})
	wg.Go(func() {
		hosts, _ := t.Hosts(ctx)
		ends.JoinFiles = admin.JoinFileWarnings(&hosts, t.now())
	})
	reports := map[string]expiry.Report{}
	_ = t.readAll(ctx, t.Names.Access(), nil, func(record *kgo.Record) error {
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

// CachedAccessEnds returns AccessEnds for a server.
func (t *Topics) CachedAccessEnds() func(context.Context) admin.AccessEnds {
	return cached(statusReuse, t.AccessEnds)
}
