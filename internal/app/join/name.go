package join

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// twoHeartbeats is a little more than the time in which a worker sends two heartbeats.
const twoHeartbeats = 2500 * time.Millisecond

// ClaimFile fails if the process's join file belongs to another machine, or another worker is using it. Otherwise it notes that the
// file belongs to this machine, unless the worker is temporary. It must be called before executors are opened, because those
// kill what runs under the worker's name.
func ClaimFile(ctx context.Context, p *process.Process, temporary bool) error {
	note := newMachineFile(p.Options, temporary, os.DirFS("/"))
	return note.claim(func() (usedOn string, err error) { return checkNameFree(ctx, p) })
}

// checkNameFree fails if another process sends heartbeats under the name of the join file, and returns that process's
// hostname as usedOn. Otherwise the newer worker would win, and two services would stop each other for ever. It takes a
// few seconds if the last heartbeat is recent.
func checkNameFree(ctx context.Context, p *process.Process) (usedOn string, err error) {
	before, err := lastHeartbeat(ctx, p)
	if err != nil || before.Status != member.StatusLive {
		return "", err
	}
	if !clock.Sleep(ctx, twoHeartbeats) {
		return "", ctx.Err()
	}
	after, err := lastHeartbeat(ctx, p)
	if after.Status == member.StatusLive && after.Seq != before.Seq {
		return after.Host, fmt.Errorf(`the join file of host %s is in use by a worker on %q; stop that one, or give each host its own file with "belfry host add"`, p.Name, after.Host)
	}
	return "", err
}

// lastHeartbeat returns the member that has sent heartbeats under this process's name in the last few seconds, or the
// zero value. This process has not sent any yet, so they are those of a predecessor or of a rival.
func lastHeartbeat(ctx context.Context, p *process.Process) (member.Member, error) {
	partitions, err := fetch.Leaders(ctx, p.Client, p.Names.Members())
	if err != nil {
		return member.Member{}, err
	}
	var view member.View
	window := fetch.Window{Since: time.Now().Add(-twoHeartbeats), MinRecords: 500, MaxRecords: 10_000}
	_, err = heartbeat.ReadLanes(ctx, p.Client, p.Kafka, p.Names.Members(), min(len(partitions), member.LanesMost), window, func(r *kgo.Record) error {
		if string(r.Key) != p.Name {
			return nil
		}
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil {
			view.Observe(r.Partition, b)
		}
		return nil
	})
	found, _ := view.Find(p.Name)
	return found, err
}
