package broker

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
)

// idleProducers finds the producers that have stopped writing. Every command that writes
// a record is a new producer.
type idleProducers struct {
	mu    sync.Mutex
	since map[int64]time.Time // when expired was first called after a producer's last request
}

// produce notes the producers of a request.
func (p *idleProducers) produce(request kmsg.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, t := range request.(*kmsg.ProduceRequest).Topics {
		for _, part := range t.Partitions {
			if len(part.Records) >= disk.BatchHeader {
				delete(p.since, disk.Batch(part.Records).PID())
			}
		}
	}
}

// expired reports whether a producer has sent nothing for WindowAge. It then forgets it.
func (p *idleProducers) expired(pid int64, now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	since, idle := p.since[pid]
	switch {
	case !idle:
		p.since[pid] = now
	case now.Sub(since) >= repair.WindowAge:
		delete(p.since, pid)
		return true
	}
	return false
}
