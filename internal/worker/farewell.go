package worker

import (
	"encoding/json"
	"fmt"
	"math"
	"sync"

	"github.com/belfry-cron/belfry/internal/beater"
	"github.com/belfry-cron/belfry/internal/claim"
	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/topic"
)

// farewell has the keeper tell schedulers if this worker dies, so that its runs need not wait
// until it counts as silent or gone. Schedulers conclude that nothing runs any more, and that
// events say which runs had started. So there is no farewell while that is untrue.
type farewell struct {
	mu       sync.Mutex
	bequeath func([]byte) // tells the keeper; nil if there is none
	will     []byte
	// apart holds the runs whose commands the keeper does not end.
	apart map[run.Key]bool
	// announced says that only beats announce some starts.
	announced bool
}

// apart reports whether the command of r may outlive its worker's keeper.
func apart(r *run.Run) bool {
	return r.OnWorkerExit == job.ExitKeep || r.Linger || r.Isolation.Guarded()
}

// withhold is called before the command of a run starts that the keeper does not end.
func (f *farewell) withhold(k run.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.apart == nil {
		f.apart = map[run.Key]bool{}
	}
	f.apart[k] = true
	f.tell()
}

// settle is called when the end of a run is in the log.
func (f *farewell) settle(k run.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.apart[k] {
		delete(f.apart, k)
		f.tell()
	}
}

// announce is called before each beat. only says that the beat announces starts that are not
// in events.
func (f *farewell) announce(only bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.announced != only {
		f.announced = only
		f.tell()
	}
}

func (f *farewell) tell() {
	switch {
	case f.bequeath == nil:
	case len(f.apart) > 0 || f.announced:
		f.bequeath(nil)
	default:
		f.bequeath(f.will)
	}
}

// bequeath prepares the farewell of this life.
func (w *worker) bequeath() error {
	if !w.o.Farewell {
		return nil
	}
	beat := w.describe(claim.Beat{Number: math.MaxInt64})
	beat.Leaving, beat.Died = true, true
	value, err := topic.EncodeBeat(beat)
	if err != nil {
		return err
	}
	will, err := json.Marshal(beater.Farewell{Kafka: w.o.Kafka, Topic: w.o.Names.Members(), Beat: value})
	if err != nil {
		return fmt.Errorf("preparing the farewell: %w", err)
	}
	f := &w.farewell
	f.mu.Lock()
	defer f.mu.Unlock()
	f.will = will
	f.tell()
	return nil
}
