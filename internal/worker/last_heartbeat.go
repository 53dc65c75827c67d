package worker

import (
	"math"
	"slices"
	"sync"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// lastHeartbeat has the keeper tell schedulers if this worker dies, so that its runs need not wait
// until it counts as silent or gone. Schedulers conclude that nothing runs any more. So there is
// no last heartbeat while a command runs that the keeper does not end.
type lastHeartbeat struct {
	mu           sync.Mutex
	register     func([]byte)             // tells the keeper; nil if there is none
	message      *heartbeat.LastHeartbeat // nil if none is wanted
	unsupervised map[run.Key]bool         // runs with such commands
	cleanups     map[job.Kind][]byte      // what the keeper must do first, and in any case
}

// mayOutliveKeeper reports whether the command of r may outlive its worker's keeper.
func (w *worker) mayOutliveKeeper(r *run.Run) bool {
	e, offered := w.o.Executors[r.Kind()]
	return r.OnWorkerExit == job.ExitKeep || r.Linger || !offered || !e.Capabilities().EndsWithWorker
}

// withhold is called before the command of a run starts that the keeper does not end.
func (f *lastHeartbeat) withhold(k run.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unsupervised == nil {
		f.unsupervised = map[run.Key]bool{}
	}
	f.unsupervised[k] = true
	f.update()
}

// settle is called when the end of a run is in the log.
func (f *lastHeartbeat) settle(k run.Key) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.unsupervised[k] {
		delete(f.unsupervised, k)
		f.update()
	}
}

// announce is called before each heartbeat. The last heartbeat will be the latest heartbeat, so it must repeat
// which starts are announced that events may lack.
func (f *lastHeartbeat) announce(said run.Claims) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.message != nil && !slices.Equal(f.message.Heartbeat.Claims.Announced, said.Announced) {
		f.message.Heartbeat.Claims = run.Claims{Announced: said.Announced}
		f.update()
	}
}

func (f *lastHeartbeat) update() {
	if f.message == nil && len(f.cleanups) == 0 {
		return
	}
	m := deathMessage{Cleanups: f.cleanups}
	if f.message != nil && len(f.unsupervised) == 0 {
		m.Heartbeat, _ = topic.Marshal(f.message) // without it, silence says the same, only later
	}
	encoded, _ := topic.Marshal(m) // it has only bytes
	f.register(encoded)
}

// reportPreviousDeath sends the last heartbeat of the incarnation before this one. By now this worker has killed or adopted
// its commands.
func (w *worker) reportPreviousDeath() {
	heartbeat := w.previous
	if !w.o.Successor || heartbeat.ID == "" || heartbeat.Leaving {
		return
	}
	heartbeat.Died, heartbeat.Seq, heartbeat.Claims = true, math.MaxInt64, run.Claims{Announced: heartbeat.Claims.Announced}
	heartbeat.At = heartbeat.At.Add(member.WorkerEvery) // it may have lived until its next heartbeat
	w.heartbeater.Last(heartbeat)                       // if that fails, silence says the same
}

// prepareLastHeartbeat gives the keeper the death message of this incarnation.
func (w *worker) prepareLastHeartbeat() {
	f := &w.lastHeartbeat
	if f.register == nil {
		return
	}
	var message *heartbeat.LastHeartbeat
	if w.o.ReportDeath {
		last := w.describe(claim.Heartbeat{Number: math.MaxInt64})
		last.Died = true
		message = &heartbeat.LastHeartbeat{Kafka: w.o.Kafka, Topic: w.o.Names.Members(), Heartbeat: last}
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.message, f.cleanups = message, cleanupArguments(w.o.Executors)
	f.update()
}
